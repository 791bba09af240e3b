package migrate

import "fmt"

// Lost is a Loss and the versions between which it arose.
//
// Deprecated: Use [Loss], which kubelet.Migrate returns.
type Lost struct {
	Loss
	From string `json:"from"`
	To   string `json:"to"`
}

func (l Lost) String() string {
	return fmt.Sprintf("%s (%s to %s): %s", l.Path, l.From, l.To, l.Reason)
}

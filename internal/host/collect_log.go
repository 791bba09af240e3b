package host

import (
	"bytes"
	"encoding/json"
	"path"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node/secret"
)

// summaryOfFixLog returns what an archive keeps of ckpt-fix.log: when ckpt fix ran, and which state files it changed. The
// result is built anew, so that no other text of the log can get into it. Invalid lines are left out.
func summaryOfFixLog(log []byte) []byte {
	var summary bytes.Buffer
	lines := json.NewEncoder(&summary)
	for _, entry := range rewrite.ParseLog(log) {
		kept := rewrite.Entry{Time: entry.Time, Boot: entry.Boot}
		for _, change := range entry.Files {
			kept.Files = append(kept.Files, summaryOfChange(change))
		}
		_ = lines.Encode(kept) // this fails only for an impossible time zone, and then writes nothing
	}
	return summary.Bytes()
}

// summaryOfChange masks the reason for a change, which can quote a state file. It masks the hashes too, because they would
// confirm a guess at the masked parts of that file.
func summaryOfChange(c rewrite.Change) rewrite.Change {
	return rewrite.Change{
		File:     maskLoggedPath(c.File),
		Why:      maskUnless(c.Why, rewrite.ReasonUndo),
		Was:      maskUnless(c.Was, "" /* there was no file */),
		Is:       maskUnless(c.Is, "" /* the file was deleted */),
		Resealed: c.Resealed,
	}
}

// maskLoggedPath keeps the name of a state file. It masks other names, and a directory in which the kubelet does not
// normally keep the file.
func maskLoggedPath(logged string) string {
	for _, f := range kubelet.Files() {
		switch name := path.Base(f.Name); {
		case logged == f.Name || logged == name:
			return logged
		case path.Base(logged) == name:
			return path.Join(secret.Hidden, name)
		}
	}
	return secret.Hidden
}

func maskUnless(text, harmless string) string {
	if text == harmless {
		return text
	}
	return secret.Hidden
}

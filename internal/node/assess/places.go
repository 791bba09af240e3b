package assess

import (
	"cmp"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
)

// placeOf is where a field is set, or belongs. A kubelet without configuration files takes a flag.
func (s *Scenario) placeOf(field string) config.Place {
	place := s.Node.Source.Place(field)
	if place == (config.Place{}) && s.Node.Origin != node.Presumed && s.Node.Source.Dir == nil {
		place.Flag = config.FlagFor(field)
	}
	return place
}

// persistentLocation returns where an operator changes a setting so that the node does not undo it, and the
// same as a path if that is a file on the node.
func (s *Scenario) persistentLocation(place config.Place) (where, file string) {
	n := s.Node
	file = place.File
	switch {
	case place.Flag != "":
		file = n.FlagFile(place.Flag)
	case n.Origin == node.Presumed:
		file = cmp.Or(file, node.ConfigFile)
	}
	switch {
	case file != "" && !n.IsGenerated(file):
		return file, file
	case n.GeneratedFrom != "":
		return n.GeneratedFrom, ""
	case place.Flag != "":
		return "the kubelet's command line", ""
	case n.Source.Dir != nil:
		return "a drop-in in " + n.Source.Dir.Name, ""
	}
	return "a configuration file that --config names", ""
}

// locationOf names the place where an operator changes a field.
func (s *Scenario) locationOf(field string) string {
	where, _ := s.persistentLocation(s.placeOf(field))
	return where
}

package host

import (
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/launch"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
)

// readIDRange returns the range of IDs that getsubids gives the kubelet. If /etc/subuid and /etc/subgid do not agree on one range, it
// returns the bad files instead. Both results are nil if the kubelet uses its default range, or if ckpt cannot tell what getsubids prints.
func readIDRange(files nodeFiles) (ids *config.IDRange, bad []node.BadFile) {
	if !launch.IsInstalled(launchHost{files: files}, "getsubids") {
		return nil, nil
	}
	passwd, _ := files.readFile("/etc/passwd")
	owners := namesOfKubeletUser(string(passwd))
	if owners == nil || mayUseDirectoryService(files) {
		return nil, nil
	}
	for _, file := range []string{"/etc/subuid", "/etc/subgid"} {
		content, err := files.readFile(file)
		ranges, parses := rangesOf(owners, string(content))
		switch {
		case !parses, err != nil && !input.IsAbsent(err):
			return nil, nil
		case len(ranges) == 0:
			bad = append(bad, node.BadFile{Role: node.SubordinateIDsRole, Path: file, Fault: node.NoRange})
		case len(ranges) > 1:
			bad = append(bad, node.BadFile{Role: node.SubordinateIDsRole, Path: file, Fault: node.SeveralRanges})
		case ids != nil && ranges[0] != *ids:
			bad = append(bad, node.BadFile{Role: node.SubordinateIDsRole, Path: file, Fault: node.OtherRange})
		default:
			ids = &ranges[0]
		}
	}
	if bad != nil {
		return nil, bad
	}
	return ids, nil
}

// namesOfKubeletUser returns the name and the numeric ID of the user kubelet, or nil if /etc/passwd lacks that user.
func namesOfKubeletUser(passwd string) []string {
	for line := range strings.SplitSeq(passwd, "\n") {
		if fields := strings.SplitN(line, ":", 4); len(fields) == 4 && fields[0] == "kubelet" {
			return []string{fields[0], fields[2]}
		}
	}
	return nil
}

// mayUseDirectoryService reports whether /etc/nsswitch.conf may give getsubids a source other than the local files.
func mayUseDirectoryService(files nodeFiles) bool {
	content, err := files.readFile("/etc/nsswitch.conf")
	if err != nil {
		return !input.IsAbsent(err)
	}
	for line := range strings.Lines(string(content)) {
		line, _, _ = strings.Cut(line, "#")
		database, sources, _ := strings.Cut(line, ":")
		isOther := func(source string) bool { return source != "files" }
		if strings.EqualFold(strings.TrimSpace(database), "subid") && slices.ContainsFunc(strings.Fields(sources), isOther) {
			return true
		}
	}
	return false
}

// rangesOf returns the ranges of the owners in the content of /etc/subuid or /etc/subgid. parses is false if one of their lines is not
// valid.
func rangesOf(owners []string, content string) (ranges []config.IDRange, parses bool) {
	for line := range strings.SplitSeq(content, "\n") {
		owner, numbers, _ := strings.Cut(line, ":")
		if !slices.Contains(owners, owner) {
			continue
		}
		firstText, countText, _ := strings.Cut(numbers, ":")
		const bits = 62 // so that the sum cannot overflow
		first, firstErr := strconv.ParseUint(firstText, 0, bits)
		count, countErr := strconv.ParseUint(countText, 0, bits)
		if firstErr != nil || countErr != nil {
			return nil, false
		}
		ranges = append(ranges, config.IDRange{First: int64(first), Count: int64(count)})
	}
	return ranges, true
}

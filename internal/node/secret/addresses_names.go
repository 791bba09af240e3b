package secret

import (
	"bytes"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// Hosting providers put a machine's address into its name, as in ip-203-0-113-7. In other text, such numbers are rarely an
// address. So these forms are recognised only in the node's name, and are then replaced wherever they occur.

// AddressesOfNode returns the Addresses for the archive of the node with these names. The addresses in the names get the first
// substitutes, so that a name is the same in all archives of the node.
func AddressesOfNode(names ...string) *Addresses {
	a := new(Addresses)
	for _, name := range names {
		name = strings.ToLower(name)
		a.inNames = slices.Concat(a.inNames, dashedV6In(name), v4In(name, "."), v4In(name, "-"))
	}
	for _, named := range a.inNames {
		a.substitute(named.address)
	}
	return a
}

// substituteInName matches the documentation addresses that stand in for those in a node's name.
var substituteInName = lazyregexp.New(`(?:^|\D)(?:203[.-]0[.-]113[.-]\d|2001-db8--)`)

// HasSubstitute reports whether the name of a node in an archive has a substitute for a public address.
func HasSubstitute(name string) bool { return substituteInName().MatchString(name) }

// namedAddress is a public address in the name of a node.
type namedAddress struct {
	address   netip.Addr
	written   string         // as the name has it
	separator string         // what stands between its numbers in the name
	pattern   *regexp.Regexp // matches written in any case, with any further digits around it
}

func newNamedAddress(address netip.Addr, written, separator string) namedAddress {
	return namedAddress{address, written, separator, regexp.MustCompile(`(?i)\d*` + regexp.QuoteMeta(written) + `\d*`)}
}

// replace returns a copy of text in which each occurrence of the address is replaced by substitute.
func (n namedAddress) replace(text []byte, substitute string) []byte {
	return n.pattern.ReplaceAllFunc(text, func(match []byte) []byte {
		if !bytes.EqualFold(match, []byte(n.written)) { // these are other numbers
			return match
		}
		return []byte(substitute)
	})
}

var (
	// numbersWith matches four or more numbers with a separator between them, and a letter that touches them at either end.
	numbersWith = map[string]func() *regexp.Regexp{
		".": lazyregexp.New(`([a-z]?)(\d+(?:\.\d+){3,})([a-z]?)`),
		"-": lazyregexp.New(`([a-z]?)(\d+(?:-\d+){3,})([a-z]?)`),
	}
	// dashedV6 may start with a global IPv6 address that has dashes for colons.
	dashedV6 = lazyregexp.New(`\b[23][[:xdigit:]]{3}(?:-[[:alnum:]]*){2,7}`)
)

// v4In returns the public IPv4 addresses in a name that are written with this separator.
//
// More than four numbers in a row are ambiguous, as in worker-1-203-0-113-7. They stay if they end in a private address.
// Otherwise they are replaced together if any four of them are a public address.
func v4In(name, separator string) (found []namedAddress) {
	const octets = 4
	for _, match := range numbersWith[separator]().FindAllStringSubmatch(name, -1) {
		letterBefore, numbers, letterAfter := match[1], strings.Split(match[2], separator), match[3]
		if letterBefore != "" && len(numbers) > octets { // the first number belongs to a word, such as ec2
			numbers = numbers[1:]
		}
		if letterAfter != "" && len(numbers) > octets {
			numbers = numbers[:len(numbers)-1]
		}
		for end := len(numbers); end >= octets; end-- {
			address := parseV4(strings.Join(numbers[end-octets:end], "."))
			if address.IsPrivate() && end == len(numbers) {
				break
			}
			// No node has an address from 224.0.0.0 on. Such numbers are in reverse order, as in many names from reverse DNS.
			if address.Is4() && address.As4()[0] >= 224 {
				o := address.As4()
				address = netip.AddrFrom4([4]byte{o[3], o[2], o[1], o[0]})
			}
			if isPublicAddress(address) {
				found = append(found, newNamedAddress(address, strings.Join(numbers, separator), separator))
				break
			}
		}
	}
	return found
}

// dashedV6In returns the public IPv6 addresses in a name. They have dashes for colons, as in 2001-db8--7.sslip.io.
func dashedV6In(name string) (found []namedAddress) {
	for _, run := range dashedV6().FindAllString(name, -1) {
		if address, start, end := findV6([]byte(strings.ReplaceAll(run, "-", ":"))); isPublicAddress(address) {
			found = append(found, newNamedAddress(address, run[start:end], "-"))
		}
	}
	return found
}

package secret

import (
	"bytes"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// Addresses replaces the public IP addresses in the texts of one archive with addresses that are reserved for documentation.
// An address always gets the same substitute, of the same family, so a kubelet would treat the result like the original.
// The zero value is ready for use.
type Addresses struct {
	substitutes map[netip.Addr]string
	inNames     []namedAddress // see AddressesOfNode
}

var (
	// dottedNumbers may be an IPv4 address. It includes the "v" of a version such as v1.30.2.1, which then does not parse. Its
	// first group is what comes before the ports in the ID of a USB device, such as 3-1.2.3.4 or usb-0:1.2.3.4.
	dottedNumbers = lazyregexp.New(`(\d+-|usb-\d+:)?(?:\bv)?\d+(?:\.\d+){3,}`)
	// usbPorts matches a chain of ports. A hub has at most 31, and counts them from 1.
	usbPorts = lazyregexp.New(`^(?:(?:[1-9]|[12]\d|3[01])\b\.?)+$`)
	// colonRun may end in an IPv6 address.
	colonRun = lazyregexp.New(`[[:alnum:]]*(?::[[:alnum:]]*){2,}`)

	documentationV4 = []string{"203.0.113", "198.51.100", "192.0.2"}
	globalV6        = netip.MustParsePrefix("2000::/3")
	// reservedRanges are not public, although netip calls them global and not private.
	reservedRanges = prefixes("0.0.0.0/8 100.64.0.0/10 192.0.0.0/24 192.0.2.0/24 198.18.0.0/15 198.51.100.0/24 203.0.113.0/24 240.0.0.0/4 2001:db8::/32")
)

func prefixes(list string) (all []netip.Prefix) {
	for text := range strings.FieldsSeq(list) {
		all = append(all, netip.MustParsePrefix(text))
	}
	return all
}

// Replace returns a copy of text in which each public IP address is replaced.
func (a *Addresses) Replace(text []byte) []byte {
	for _, named := range a.inNames {
		text = named.replace(text, strings.NewReplacer(".", named.separator, ":", named.separator).Replace(a.substitute(named.address)))
	}
	return replacePublic(text, func(address netip.Addr, _ string) string { return a.substitute(address) })
}

// ReplaceString is [Addresses.Replace] for a string.
func (a *Addresses) ReplaceString(text string) string { return string(a.Replace([]byte(text))) }

// substitute returns the documentation address for a public one. IPv4 has only 762 of them, so they repeat after that.
func (a *Addresses) substitute(address netip.Addr) string {
	if text, known := a.substitutes[address]; known {
		return text
	}
	const hostsPerRange = 254
	n := len(a.substitutes)
	text := fmt.Sprintf("%s.%d", documentationV4[n/hostsPerRange%len(documentationV4)], n%hostsPerRange+1)
	if address.Is6() {
		text = fmt.Sprintf("2001:db8::%x", n%0xffff+1)
	}
	if a.substitutes == nil {
		a.substitutes = map[netip.Addr]string{}
	}
	a.substitutes[address] = text
	return text
}

var hexDigit = lazyregexp.New(`[[:xdigit:]]`)

// zero overwrites the digits of each public IP address in text with zeros. It is for text that must keep its length, as in a
// protobuf message. If a is nil, it does nothing.
func (a *Addresses) zero(text []byte) {
	if a == nil {
		return
	}
	zeros := func(written string) string { return hexDigit().ReplaceAllString(written, "0") }
	for _, named := range a.inNames {
		copy(text, named.replace(text, zeros(named.written)))
	}
	copy(text, replacePublic(text, func(_ netip.Addr, written string) string { return zeros(written) }))
}

// replacePublic returns a copy of text in which each public IP address is replaced by the result of with.
func replacePublic(text []byte, with func(address netip.Addr, written string) string) []byte {
	text = dottedNumbers().ReplaceAllFunc(text, func(run []byte) []byte {
		bus := string(dottedNumbers().FindSubmatch(run)[1])
		written := string(run[len(bus):])
		isUSBDevice := bus != "" && usbPorts().MatchString(written)
		if address := parseV4(written); isPublicAddress(address) && !isUSBDevice {
			return []byte(bus + with(address, written))
		}
		return run
	})
	return colonRun().ReplaceAllFunc(text, func(run []byte) []byte {
		address, start, end := findV6(run)
		if !isPublicAddress(address.Unmap()) {
			return run
		}
		return slices.Concat(run[:start], []byte(with(address.Unmap(), string(run[start:end]))), run[end:])
	})
}

// parseV4 parses an IPv4 address as Kubernetes does, which allows leading zeros. Other text gives the zero Addr.
func parseV4(text string) netip.Addr {
	var octets []byte
	for part := range strings.SplitSeq(text, ".") {
		n, err := strconv.ParseUint(part, 10, 8)
		if err != nil {
			return netip.Addr{}
		}
		octets = append(octets, byte(n))
	}
	if len(octets) != 4 {
		return netip.Addr{}
	}
	return netip.AddrFrom4([4]byte(octets))
}

// findV6 returns the first IPv6 address in run, which is words with colons between them, and its place. A key may come
// before the address, and a port or a colon after it. Without an address, the result is the zero Addr.
func findV6(run []byte) (address netip.Addr, start, end int) {
	const longest = len("ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff")
	for word := range bytes.SplitAfterSeq(run, []byte(":")) {
		for end = min(len(run), start+longest); end > start; end-- {
			if endsWord := end == len(run) || run[end] == ':'; !endsWord {
				continue
			}
			if address, err := netip.ParseAddr(string(run[start:end])); err == nil {
				return address, start, end
			}
		}
		start += len(word)
	}
	return netip.Addr{}, 0, 0
}

// replaceAroundV6 keeps the IPv6 addresses in text, and replaces each part before, between and after them by the result of change.
// It skips the ranges that no network uses, because text such as a fingerprint can have the form of an address too.
func replaceAroundV6(text string, change func(part string) string) string {
	var result strings.Builder
	done := 0
	for _, run := range colonRun().FindAllStringIndex(text, -1) {
		address, start, end := findV6([]byte(text[run[0]:run[1]]))
		if globalV6.Contains(address) || address.IsPrivate() || address.IsLinkLocalUnicast() {
			start, end = run[0]+start, run[0]+end
			result.WriteString(change(text[done:start]) + text[start:end])
			done = end
		}
	}
	return result.String() + change(text[done:])
}

// isPublicAddress reports whether an address can identify a machine on the internet.
func isPublicAddress(address netip.Addr) bool {
	isReserved := slices.ContainsFunc(reservedRanges, func(p netip.Prefix) bool { return p.Contains(address) })
	return address.IsGlobalUnicast() && !address.IsPrivate() && !isReserved && (address.Is4() || globalV6.Contains(address))
}

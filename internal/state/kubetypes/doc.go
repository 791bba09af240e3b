// Package kubetypes has only tests: those of the packages checkpoint and roundtrip that use types of k8s.io/apimachinery. They are
// kept apart because go mod tidy adds the test dependencies of every imported package to a program's go.sum.
package kubetypes

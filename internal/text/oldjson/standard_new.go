//go:build goexperiment.jsonv2 || go1.28

package oldjson

const standardIsOld = false

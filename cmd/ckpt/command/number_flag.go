package command

import (
	"errors"
	"strconv"
)

// numberFlag is the number of a CPU or a NUMA node, or -1 if its flag is not given. Unlike pflag's integers, it is always
// decimal, so 010 is ten.
type numberFlag int

func (f *numberFlag) Type() string { return "int" }

func (f *numberFlag) String() string {
	if *f < 0 {
		return ""
	}
	return strconv.Itoa(int(*f))
}

func (f *numberFlag) Set(value string) error {
	n, err := strconv.Atoi(value)
	if err != nil || n < 0 {
		return errors.New("not a decimal number from 0 on")
	}
	*f = numberFlag(n)
	return nil
}

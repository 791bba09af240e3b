package main

// typical have the shapes that device plugins send: GPUs with their device files, and
// network functions named only in a variable. The last is plain text in place of protobuf.
var typical = [][]byte{
	join(env("ACCEL_VISIBLE", "accel-4,accel-5"), devices("accelctl", "accel-mem", "accel-trace", "accel4", "accel5")),
	join(env("ACCEL_VISIBLE", "accel-2"), devices("accelctl", "accel2")),
	devices("accel7"),
	env("FABRIC_FUNCTIONS", " 0000:5e:11.6 0000:5e:11.1"),
	[]byte("/dev/fabric/port2;/dev/fabric/port9"),
}

func env(name, value string) []byte { return bytesField(1, entry(name, value)) }

func devices(names ...string) (fields []byte) {
	for _, name := range names {
		path := "/dev/" + name
		fields = append(fields, bytesField(3, join(text(1, path), text(2, path), text(3, "rw")))...)
	}
	return fields
}

package systemd

import (
	"strings"
	"testing"
)

func startDiffers(settings, shown string) bool {
	files := tree{etc + "a.service": "[Service]\n" + settings, "/one": "X=1", "/two": "X=2"}
	return Index(files, "").StartDiffers("a.service", shown)
}

func FuzzStartDiffers(f *testing.F) {
	const usesX, showsOne = "\nExecStart=/k $X", "Environment=X=0\nEnvironmentFiles=/one (ignore_errors=no)"
	for _, tt := range []struct {
		settings, argv, others string
		differs                bool
	}{
		{"ExecStart=/k --a=1", "/k --a=2", "", true},
		{"ExecStart=/k", "/k --a", "", true},
		{"ExecStart=/new/k", "/k", "", true},
		{"ExecStart=/k %H --a=5%", "/k node --a=6%", "", true},
		{`Environment="X=--a %H"` + usesX, "/k $X", `Environment="X=--b node"`, true},
		{"Environment=X=--a" + usesX, "/k $X", "Environment=", true},
		{"ExecStart=/k --a=${X}", "/k --a=${X}", "Environment=X=1", true},
		{"EnvironmentFile=/two" + usesX, "/k $X", showsOne, true},
		{"EnvironmentFile=/one" + usesX, "/k $X", "Environment=", true},
		{`Environment="Y=a b" X=1` + usesX, "/k $X", "Environment=[unprintable] X=2", true},

		{"EnvironmentFile=/one" + usesX, "/k $X", "Environment=\nEnvironmentFile=/one (ignore_errors=no)", false},
		{"ExecStart=-//k \\\n  'a  b' --c=\"d\" \\; \\x41 \"\" $$", "/k a  b --c=d ; A  $$", "", false},
		{"ExecStart=@/k name --a", "name --a", "", false},
		{"ExecStart=k --a", "/k --a", "", false},
		{"ExecStart=/k %H %m %n 5%%", "/k old-name 1f a.service 5%", "", false},
		{"ExecStart=/k %n 5%%", "/k %n 5%%", "", false},
		{"ExecStart=/k %q", "/k a pretty name", "", false},
		{`ExecStart=/k "a\nb"`, "/k a\nb", "", false},
		{"Environment=UNUSED=1" + usesX, "/k $X", "Environment=UNUSED=2", false},
		{"Environment=X=9\nEnvironmentFile=/one" + usesX, "/k $X", showsOne, false},
		{"EnvironmentFile=/%H" + usesX, "/k $X", showsOne, false},
		{"Environment=X=1\nUnsetEnvironment=X" + usesX, "/k $X", "Environment=X=1", false},
		{"Environment=X=a%40b" + usesX, "/k $X", "Environment=", false},
		{`Environment="X=--a=\"$b\"\t--c"` + usesX, "/k $X", `Environment="X=--a=\"\$b\"\t--c"`, false},
		{`Environment="X=--a --b=c"` + usesX, "/k $X", "Environment=X=--a --b=c", false},
		{`Environment="X=--a --b=c"` + usesX, "/k $X", "Environment=[unprintable]", false},
		{`Environment="X=--a --b=c"` + usesX, "/k $X", "", false},
	} {
		shown := "ExecStart={ path=/k ; argv[]=" + tt.argv + " ; ignore_errors=no ; start_time=[n/a] ; pid=0 }\n" + tt.others + "\n"
		f.Add(tt.settings, shown)
		if got := startDiffers(tt.settings, shown); got != tt.differs {
			f.Errorf("%q, shown as %q: differs is %v", tt.settings, shown, got)
		}
	}
	f.Fuzz(func(t *testing.T, settings, shown string) {
		if startDiffers(settings, shown) && !strings.Contains(shown, "argv[]=") {
			t.Error("a difference was found without a loaded command line")
		}
	})
}

#!/usr/bin/env python3
"""record.py LIBRARY [COUNT] > systemd-252.jsonl

Records what systemd makes of seeded random environment files and ExecStart lines. LIBRARY is
libsystemd-shared-252.so; systemd-analyze must be of the same version. No service is started."""
import ctypes as c, json, os, random, re, subprocess, sys, tempfile

lib, count, strv = c.CDLL(sys.argv[1]), int((sys.argv[2:] or [300])[0]), c.POINTER(c.c_char_p)
lib.replace_env_argv.restype = lib.strv_env_clean_with_callback.restype = strv
random.seed(1)
ENV = ["\nA=", "\nB=", "\nA =", "A=", "export ", "x", "--y=z", " ", " ", "\t", "'", '"', '"', "\\", "\\\n", "\n", "\r\n", "\n#", ";", "$B", "=", "é"]
EXEC = [" $A ", " $B ", "${A}", "${B}", "${A:-x}", "$", "${", "x", "--y", " ", " ", '"a b"', "'", '"', "\\\\", "\\s", "\\x41", "\\101", "\\q",
        " \\; ", "\\\n", "\\\r\n", "\\\n# c \\\n", "\\\n ; c\n", "\\ \n", "%%", "%n", "%,", "%t", "#"]


def text(parts):
    return "".join(random.choices(parts, k=random.randint(2, 12)))


def strings(v):
    out = []
    while v and v[len(out)] is not None:
        out.append(v[len(out)].decode())
    return out


with tempfile.TemporaryDirectory() as tmp:
    for _ in range(count):
        case = {"env": "A=" + text(ENV), "exec": text(EXEC), "args": None}
        for name, content in {"env": case["env"], "a.service": f"[Service]\nExecStart=/bin/true {case['exec']}\n"}.items():
            with open(f"{tmp}/{name}", "w", newline="") as f:
                f.write(content)
        env, words = strv(), strv()
        assert lib.load_env_file(None, f"{tmp}/env".encode(), c.byref(env)) == 0
        env = lib.strv_env_clean_with_callback(env, None, None)
        case["vars"] = dict(v.split("=", 1) for v in strings(env))
        dump = subprocess.run(["systemd-analyze", "verify", "--man=no", tmp + "/a.service"], capture_output=True, text=True,
                              env={"PATH": os.environ["PATH"], "SYSTEMD_LOG_LEVEL": "debug", "SYSTEMD_LOG_TARGET": "console", "SYSTEMD_UNIT_PATH": tmp}).stdout
        if line := re.search(r"Command Line: (.*)", dump):
            words = [re.sub(r"\\(.)", r"\1", quoted) or bare for quoted, bare in re.findall(r'"((?:\\.|[^"\\])*)"|(\S+)', line[1])]
            case["args"] = strings(lib.replace_env_argv((c.c_char_p * (len(words) + 1))(*map(str.encode, words)), env))[1:]
        print(json.dumps(case, separators=(",", ":")))

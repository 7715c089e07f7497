#!/usr/bin/env python3
"""Runs the test suites of frameworks and drivers on PostgreSQL and on Spanlite, and compares the results.

Usage: run.py SPANLITE [REGEXP]

A suite is a script NAME.sh in this folder. Comments at its start say what it needs:

    # source: the source package of Debian with the tests, or
    # folder: the environment variable that names a checkout with the tests; the suite is skipped if it is not set, or
    # module: the Go module with the tests, in the version of go.mod
    # packages: the binary packages of Debian that the tests run with
    # varies: a regular expression for the parts of the tests' names that differ between runs; optional

The packages are unpacked in the user's cache folder, and the script runs there in a namespace of its own, without privileges.
The system's packages do not change. The script starts in a copy of the source, or in the module. PGHOST, PGPORT, PGUSER and
PGDATABASE name a new server. The script writes JUnit's XML (*.xml) or the output of go test -json (*.json) to the folder $OUT.

A test fails only on Spanlite if it passes on PostgreSQL, and on Spanlite fails, is skipped or does not run. known.txt must have a
reason for each such test. The results of PostgreSQL are kept until the script, the source or PostgreSQL changes.
"""

import concurrent.futures
import contextlib
import hashlib
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from xml.etree import ElementTree

HERE = Path(__file__).resolve().parent
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "spanlite" / "frameworks"
RELEASE = "trixie"
BASE_PACKAGES = "base-files coreutils dash findutils grep netbase sed tzdata tzdata-legacy".split()
SUITE_TIMEOUT = "3h"

# Runs a script with the unpacked packages as the root folder. The arguments are that folder, the source, $OUT and the script.
ENTER = """
set -e
mount --rbind /dev "$1/dev"; mount --rbind /proc "$1/proc"; mount -t tmpfs tmpfs "$1/tmp"
mount --bind "$3" "$1/out"; mount -t tmpfs tmpfs "$1/src"; cp -a "$2/." "$1/src"
cp "$4" "$1/tmp/suite.sh"
OUT=/out HOME=/tmp PATH=/usr/bin exec "$(command -v unshare)" --root="$1" --wd=/src sh -eu /tmp/suite.sh
"""


def output(*args, **options):
    return subprocess.run(args, check=True, stdout=subprocess.PIPE, text=True, **options).stdout.strip()


def apt(folder, *args):
    """Runs apt-get in folder, with a state of its own in which nothing is installed. The mirror is that of the system."""
    state = CACHE / "apt"
    command = ["apt-get", "-qq"]
    for option in (f"Dir::Etc::SourceList={state}/sources.list", "Dir::Etc::SourceParts=/dev/null", f"Dir::State::Lists={state}/lists",
                   f"Dir::State::Status={state}/status", f"Dir::Cache={state}/cache", f"Dir::Cache::Archives={folder}",
                   "APT::Sandbox::User=", "Acquire::IndexTargets::deb::DEP-11::DefaultEnabled=false"):
        command += ["-o", option]
    updated = state / "updated"
    if not updated.exists() or time.time() - updated.stat().st_mtime > 24 * 3600:
        mirrors = output("apt-get", "indextargets", "--format", "$(REPO_URI)", "Origin: Debian", "Label: Debian").split()
        if not mirrors:
            sys.exit("apt knows no mirror of Debian: run apt-get update")
        for name in ("lists/partial", "cache"):
            (state / name).mkdir(parents=True, exist_ok=True)
        (state / "status").touch()
        (state / "sources.list").write_text(
            f"deb {mirrors[0]} {RELEASE} main\ndeb-src {mirrors[0]} {RELEASE} main\ndeb-src {mirrors[0]} {RELEASE}-backports main\n")
        output(*command, "update")
        updated.touch()
    output(*command, *args, cwd=folder)


def digest(*texts):
    return hashlib.sha256("\0".join(texts).encode()).hexdigest()[:12]


def install(name, needs):
    """Returns the version of a suite, its source, and its root folder. A Go module has no root folder."""
    if "module" in needs:
        module = json.loads(output("go", "mod", "download", "-json", needs["module"], cwd=HERE))
        return module["Version"], Path(module["Dir"]), None
    home = CACHE / "suites" / f"{name}-{digest(RELEASE, *BASE_PACKAGES, *needs.values())}"
    root = home / "root"
    if not (home / "version").exists():
        shutil.rmtree(home, ignore_errors=True)
        root.mkdir(parents=True)
        version = ""
        with tempfile.TemporaryDirectory() as downloads:
            if "source" in needs:
                apt(downloads, "source", "--download-only", needs["source"])
                dsc = next(Path(downloads).glob("*.dsc"))
                output("dpkg-source", "-q", "--no-check", "--no-copy", "-x", dsc, home / "src")
                version = dsc.stem.split("_")[1]
            apt(downloads, "install", "--download-only", "--yes", "--no-install-recommends", *BASE_PACKAGES, *needs["packages"].split())
            for deb in sorted(Path(downloads).glob("*.deb")):
                output("dpkg-deb", "-x", deb, root)
        for folder in ("src", "out"):
            (root / folder).mkdir()
        (root / "etc/passwd").write_text("root:x:0:0:root:/tmp:/bin/sh\n")
        (root / "etc/hosts").write_text("127.0.0.1 localhost\n")
        (home / "version").write_text(version)
    if "folder" in needs:
        source = Path(os.environ[needs["folder"]]).resolve()
        return digest(*(file.read_text() for file in sorted(source.rglob("*.py")))), source, root
    return (home / "version").read_text(), home / "src", root


def free_port():
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        return str(s.getsockname()[1])


@contextlib.contextmanager
def server(pgbin, spanlite, log):
    """Starts Spanlite, or PostgreSQL if spanlite is None, and yields the variables for its clients."""
    with tempfile.TemporaryDirectory() as data:
        port, user = free_port(), None
        if spanlite:
            command = [spanlite, "start", f"--store={data}", f"--sql-addr=127.0.0.1:{port}", f"--listen-addr=127.0.0.1:{free_port()}", "--http-addr="]
        else:
            if os.geteuid() == 0:  # PostgreSQL refuses to run as root.
                user = "nobody"
                shutil.chown(data, user)
            output(pgbin / "initdb", "--no-sync", "-A", "trust", "-U", "postgres", "-E", "UTF8", "--locale=C.UTF-8", data, user=user, cwd=data)
            command = [pgbin / "postgres", "-D", data, "-p", port, "-h", "127.0.0.1", "-k", "", "-F",
                       "-c", "max_prepared_transactions=100", "-c", "max_locks_per_transaction=1024", "-c", "timezone=UTC"]
        process = subprocess.Popen(command, stdout=log, stderr=log, user=user, cwd=data)
        try:
            psql = [pgbin / "psql", "-XqAt", "-v", "ON_ERROR_STOP=1", "-h", "127.0.0.1", "-p", port, "-U", "postgres", "-d", "postgres"]
            deadline = time.time() + 120
            while subprocess.run([*psql, "-c", "SELECT 1"], capture_output=True).returncode:
                if process.poll() is not None or time.time() > deadline:
                    sys.exit(f"the server does not start: see {log.name}")
                time.sleep(0.2)
            output(*psql, "-c", "CREATE DATABASE test")
            if spanlite:
                output(*psql, "-c", "ALTER SYSTEM SET max_prepared_transactions = 100")
            yield {"PGHOST": "127.0.0.1", "PGPORT": port, "PGUSER": "postgres", "PGDATABASE": "test"}
        finally:
            process.send_signal(2)
            try:
                process.wait(30)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()


def run(script, source, root, out, pgbin, spanlite):
    """Runs a suite on a new server. The folder out receives the results and the logs."""
    shutil.rmtree(out, ignore_errors=True)
    out.mkdir(parents=True)
    with open(out / "server.log", "w") as server_log, server(pgbin, spanlite, server_log) as env, open(out / "suite.log", "w") as log:
        if root:
            command = ["unshare", "--map-root-user", "--mount", "sh", "-c", ENTER, "sh", root, source, out, script]
            env |= {"PATH": os.environ["PATH"], "LANG": "C.UTF-8", "TZ": "UTC", "USER": "root"}
        else:
            command = ["sh", "-eu", script]
            env = os.environ | env | {"OUT": str(out), "PATH": f"{pgbin}:{os.environ['PATH']}"}
        subprocess.run(["timeout", "--foreground", SUITE_TIMEOUT, *command], cwd=source, env=env, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    if results(out):
        (out / "complete").touch()


def results(out, varies=""):
    """Returns "pass", "skip" or "fail" for each test. Of several results with one name, the worst counts."""
    found = {}

    def add(name, verdict):
        name = " ".join(re.sub(varies, "", name).split())
        found[name] = max(verdict, found.get(name, "pass"), key=["pass", "skip", "fail"].index)

    for file in out.glob("*.xml"):
        for case in ElementTree.parse(file).iter("testcase"):
            tags = {child.tag for child in case}
            add(f"{case.get('classname')}.{case.get('name')}", "fail" if tags & {"failure", "error"} else "skip" if "skipped" in tags else "pass")
    for file in out.glob("*.json"):
        for event in map(json.loads, file.read_text().splitlines()):
            if "Test" in event and event["Action"] in ("pass", "skip", "fail"):
                add(f"{event['Package'].split('/')[-1]}.{event['Test']}", event["Action"])
    return found


def known(name):
    """Returns the tests of a suite that known.txt lists."""
    lines = (HERE / "known.txt").read_text().splitlines()
    return {line.split(None, 1)[1] for line in lines if line.startswith(f"\t{name} ")}


def compare(script, pgbin, spanlite):
    """Runs a suite on both servers, prints its totals, and reports whether all is as expected."""
    name, text = script.stem, script.read_text()
    needs = dict(re.findall(r"^# (source|folder|module|packages|varies): (.*)", text, re.M))
    varies = needs.pop("varies", "")
    if "folder" in needs and not os.environ.get(needs["folder"]):
        print(f"{name}: skipped, because {needs['folder']} does not name its source")
        return True
    version, source, root = install(name, needs)
    theirs = CACHE / "results" / name / f"postgresql-{digest(text, version, output(pgbin / 'postgres', '--version'))}"
    ours = theirs.with_name("spanlite")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        runs = [pool.submit(run, script, source, root, ours, pgbin, spanlite)]
        if not (theirs / "complete").exists():
            runs.append(pool.submit(run, script, source, root, theirs, pgbin, None))
        for r in runs:
            r.result()
    reference, got, listed = results(theirs, varies), results(ours, varies), known(name)
    passing = {test for test, verdict in reference.items() if verdict == "pass"}
    if not passing:
        print(f"{name}: no test passes on PostgreSQL: see {theirs}")
        return False
    failing = {test for test in passing if got.get(test) != "pass"}
    for test in sorted(failing - listed):
        print(f"not in known.txt ({got.get(test, 'not run')}):\t{name} {test}")
    for test in sorted(listed & passing - failing):
        print(f"in known.txt, but passes:\t{name} {test}")
    print(f"{name} {version}: {len(reference)} tests, {len(passing)} pass on PostgreSQL, {len(failing)} of these "
          f"({len(failing) / len(passing):.2%}) fail on Spanlite, {len(failing - listed)} without a reason; logs in {ours}", flush=True)
    return failing <= listed


def main():
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    spanlite, pattern = Path(sys.argv[1]).resolve(), "".join(sys.argv[2:])
    scripts = [script for script in sorted(HERE.glob("*.sh")) if re.search(pattern, script.stem)]
    if not scripts:
        sys.exit(f"no suite matches {pattern}")
    pgbin = Path(output(HERE.parent / "postgres.sh"))
    sys.exit(0 if all([compare(script, pgbin, spanlite) for script in scripts]) else 1)


if __name__ == "__main__":
    main()

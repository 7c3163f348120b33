"""Two realms, of which the brokers' trusts the other."""

import functools
import os
import pathlib
import struct
import time

from commands import run, start, write

HOME, PARTNER = "EXAMPLE.TEST", "PARTNER.TEST"
LIBRARIES = os.environ["LD_LIBRARY_PATH"]
DAY_S = 86_400


def config(name, *ports, more="", realm=HOME):
    """Writes a krb5.conf, and returns the prefix for commands that use it."""
    kdcs = "\n".join(f"  kdc = 127.0.0.1:{port}" for port in ports)
    path = write(f"{name}.conf", f"""\
[libdefaults]
default_realm = {realm}
dns_lookup_kdc = false
{more}
[realms]
{HOME} = {{
{kdcs}
}}
{PARTNER} = {{
  kdc = 127.0.0.1:89
}}
[domain_realm]
.example.test = {HOME}
""")
    return ["env", f"KRB5_CONFIG={path}"]


def shifted(seconds):
    """The prefix for commands with a wrong clock."""
    preload = f"LD_PRELOAD={LIBRARIES}/faketime/libfaketimeMT.so.1"
    return ["env", preload, f"FAKETIME={seconds:+}", "FAKETIME_DONT_FAKE_MONOTONIC=1"]


def kadmin(*words, realm=HOME):
    run("kadmin.local", "-r", realm, *words)


def add(principal, keytab, *options, realm=HOME):
    kadmin("addprinc", "-randkey", *options, principal, realm=realm)
    rotate(principal, keytab, realm)


def rotate(principal, keytab, realm=HOME):
    kadmin("ktadd", "-k", f"{keytab}.keytab", principal, realm=realm)


def kinit(user, cache, *options, prefix=()):
    run(*prefix, "kinit", "-k", "-t", f"{user}.keytab", "-c", cache, *options, user)
    return cache


def start_kdc(port, realm=HOME, prefix=()):
    pathlib.Path(f"kdc-{port}.log").unlink(missing_ok=True)
    databases = "".join(
        f"{name} = {{\ndatabase_name = {os.getcwd()}/{name}\nkey_stash_file = {os.getcwd()}/{name}.stash\n}}\n"
        for name in (HOME, PARTNER)
    )
    write("kdc.conf", f"""\
[kdcdefaults]
kdc_listen = 127.0.0.1:{port}
kdc_tcp_listen = 127.0.0.1:{port}
[dbmodules]
db_module_dir = {LIBRARIES}/krb5/plugins/kdb
[logging]
kdc = STDERR
[realms]
{databases}""")
    if not os.path.exists(realm):
        run("kdb5_util", "-r", realm, "-P", "master", "create", "-s")
    kdc = start(f"kdc-{port}", *prefix, "krb5kdc", "-n", "-r", realm)
    kdc.until("the KDC starts", lambda: "commencing operation" in kdc.output())
    return kdc


def create():
    config("krb5", 88)
    for port, realm, users in [(88, HOME, ["ana", "bob", "admin"]), (89, PARTNER, ["eva"])]:
        start_kdc(port, realm)
        kadmin("addprinc", "-pw", "trust", f"krbtgt/{HOME}@{PARTNER}", realm=realm)
        for user in users:
            add(user, user, "+requires_preauth", realm=realm)
    kinit("ana", "ana.cache")


@functools.cache
def yesterday():
    """The prefix for commands that run a day ago, with a KDC of that time."""
    start_kdc(90, prefix=shifted(-DAY_S))
    return config("yesterday", 90) + shifted(-DAY_S)


def expired_ticket(service):
    """A ticket cache that overstates its ticket's lifetime, because no client would send the ticket otherwise."""
    path = pathlib.Path(kinit("ana", "expired.cache", "-l", "1h", "-S", service, prefix=yesterday()))
    cache, now = bytearray(path.read_bytes()), int(time.time())
    for offset in range(len(cache) - 8):
        begin, end = struct.unpack_from(">II", cache, offset)
        if abs(now - DAY_S - begin) < 600 and abs(end - begin - 3600) < 600:
            struct.pack_into(">I", cache, offset + 4, now + 3600)
    path.write_bytes(cache)
    return str(path)

"""A voter's key under openCryptoki, whose token locks at the third wrong PIN. It runs in `opencryptoki.sh`."""

import json
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import peers
from world import World, eventually, require

NEW_PIN = "31415926"
# The real module, in a process that dies when the token has judged the PIN. C_Login is the 19th function of the list.
DYING = """
#include <dlfcn.h>
#include <signal.h>
#include <string.h>
typedef long Login(long, long, char *, long);
static void **real, *own[69];
static long log_in(long session, long who, char *pin, long size) {
    ((Login *)real[19])(session, who, pin, size);
    return raise(SIGKILL);
}
long C_GetFunctionList(void ***list) {
    ((long (*)(void ***))dlsym(dlopen(MODULE, RTLD_NOW), "C_GetFunctionList"))(&real);
    *list = memcpy(own, real, sizeof own);
    own[19] = log_in;
    return 0;
}
"""


def pkcsconf(line: str, given: str = "") -> str:
    return subprocess.check_output(["/usr/sbin/pkcsconf", "-c", "0", *line.split()], input=given, text=True)


def wrong_pins() -> int:
    """By the token's own count."""
    flags = pkcsconf("-t")
    return sum(at for at, flag in enumerate(("COUNT_LOW", "FINAL_TRY", "LOCKED"), 1) if f"USER_PIN_{flag}" in flags)


def second_token(world: World) -> None:
    def uri(module: Path) -> str:
        return f"pkcs11:token=hsm;object=n1?module-path={module}&pin-source={pin}"

    def place() -> str | None:
        nodes = json.loads(world.run("ops", "cluster status", is_look=True).out or "{}").get("nodes")
        return nodes and nodes[0]["key_place"]

    (module,), pin = Path("/usr/lib").glob("*/opencryptoki/libopencryptoki.so.0"), world.folder / "pin"
    pkcsconf("-I -S 87654321", "hsm\n")
    pkcsconf(f"-u -S 87654321 -n {peers.PIN}")
    using = f"node use-device {uri(module)} --home c/nodes/n1"

    pin.write_text("00000000")
    with ThreadPoolExecutor() as pool:
        starts = list(pool.map(lambda _: world.run(None, using), range(4)))
    require(all("write the right PIN" in it.err for it in starts), "each start names the remedy", starts)
    require(wrong_pins() == 1, "programs that start together try a wrong PIN once")
    pin.write_text(peers.PIN)
    done = world.run(None, f"identity new zhao --to zhao --token {uri(module)}")
    can_sign = "CKM_ECDSA" in pkcsconf("-m")
    require(done if can_sign else "P-256" in done.err, "a token makes a key, or is said to lack the algorithm", done)

    pin.write_text("00000000")
    building = ["cc", "-shared", "-fPIC", f'-DMODULE="{module}"', "-o", dying := world.folder / "dying.so", "-xc", "-"]
    subprocess.run(building, input=DYING, text=True, check=True)
    require(start(world, f"node use-device {uri(dying)} --home c/nodes/n1") == -signal.SIGKILL, "the program dies")
    require(not world.run(None, using) and wrong_pins() == 1, "a try counts although its program died")
    pin.write_text(peers.PIN)
    world.must(None, using)
    eventually(lambda: place() == "device", "openCryptoki wraps a voter's key", place)

    world.must(None, "dev kill n1 --dir c")
    # The kill may have cut a login short, which counts as a failure until the next one succeeds.
    world.must(None, using)
    pkcsconf(f"-p -U {peers.PIN} -n {NEW_PIN}")
    for is_last in (False, True):
        world.must(None, "dev start n1 --dir c")
        eventually(lambda: wrong_pins() and place() == "device-away", "status tells of the stale PIN file", place)
        if not is_last:
            world.must(None, "dev kill n1 --dir c")
    told = world.run(None, "doctor --config c/nodes/n1/node.toml").out
    require("write the right PIN" in told, "the doctor names the remedy", told)
    services(world, uri(module))
    require(wrong_pins() == 1, "restarts try a stale PIN once")
    pin.write_text(NEW_PIN)
    eventually(lambda: place() == "device" and not wrong_pins(), "the right PIN needs no restart", place)
    (world.folder / "pin-tries").touch()
    require(start(world, using, XDG_STATE_HOME="/dev/null") == 0, "the right PIN works where no note can be written")

    # A voter's own logins would set the token's count back.
    world.must(None, "dev kill n1 --dir c")
    world.must(None, using)
    (wrong := world.folder / "wrong-pin").write_text("00000000")
    codes = [start(world, using.replace(str(pin), str(wrong)), XDG_STATE_HOME="/dev/null") for _ in range(3)]
    require(all(codes) and wrong_pins() == 1, "a wrong PIN is tried once where no note can be written", codes)
    world.must(None, using)
    world.must(None, "dev start n1 --dir c")
    eventually(lambda: place() == "device", "the voter has its key again", place)


def start(world: World, line: str, **variables: str) -> int:
    return world.trial.execute(*line.split(), **variables).code


def services(world: World, uri: str) -> None:
    """Starts each twice, as its unit would."""
    (world.folder / "station.toml").write_text('unit = "U1"\nstate = "state"\n[[bay]]\nname = "a"\n')
    console = "--origin http://localhost:1 --listen 127.0.0.1:0 --packages packages"
    for name, options in (("station", "--config station.toml"), ("console", console)):
        (world.folder / f"c/identities/{name}.key").write_text(uri)
        codes = [start(world, f"--as {name} {name} run {options}") for _ in range(2)]
        require(codes == [2, 2], "a wrong PIN has the exit code that it had in 0.2.0", (name, codes))

"""The table of `streams`: at least one row for each command, each action and each command of the shell.

`Row` explains the columns, `Cell` the words in braces, and `World` has the nodes that the rows look at.
"""

from .harness import SUPER_PASSWORD
from .streams_rows import (
    CREATE,
    FOLLOW,
    ITEMS,
    PUBLISH,
    PUT,
    backup_copies,
    change,
    empty_member,
    endless,
    has_child,
    has_items,
    has_not_acknowledged,
    holder,
    is_committed,
    large_item,
    large_value,
    mirror_copies,
    prints,
    quorum_answers,
    schedule,
    scheduler,
    server_answers,
    serving,
    silent,
)
from .streams_world import LARGE, YEARLY

RUNS = "the output is that of COMMAND"
STATUS = "the exit status is its answer"
ALL_ITEMS = [item.encode() for item in ITEMS]
INSTANCE = "INSTANCE ADDRESS KEY DETAIL"
LAST_RUN = "TIMETABLE RUNNER REASON"

TOOL = [
    prints("--help"),
    prints("--version"),
    prints("lock", "--help"),
    endless("demo", "", "\n", varies=True),
    serving("server", "--data-dir {folder} --client-port {port}", "serving clients", server_answers),
    serving("quorum", "--servers 1 --base-port 0 --data-dir {folder}", "serving clients", quorum_answers,
            ready=quorum_answers),
    prints("top", "--server {server} --count 1", json=True, varies=True),
    endless("top", "--server {server} --interval 100ms --count 1000000", "standalone", change="id {new}"),
    prints("log", "{site}/log.1 --verbose", shows="NODE VALUE USER HOLDER", json="NODE USER"),
    prints("snapshot", "{site}/snapshot.1 --verbose", shows="NODE VALUE HOLDER", json="NODE"),
    prints("limits"),
    prints("keys"),
    prints("completion", "bash"),
    prints("certificates", "{folder}/keys"),
    prints("acl check", "/names", shows="NODE", status=1),
    silent("acl set", "{new} world:anyone:cdrwa", STATUS, before=(CREATE,)),
    prints("backup", "{data} {folder}/backup", varies=True),
    prints("backup", "{site}/backup --list", varies=True),
    prints("backup", "{site}/backup --verify", varies=True),
    prints("backup", "{site}/backup --status", varies=True),
    serving("backup", "{data} {folder}/backup --follow", "following", backup_copies, varies=True),
    *(prints(f"data {action}", "{folder}", varies=True, before=(empty_member,))
      for action in ("show", "continue-alone", "give-up", "accept-loss", "cancel")),
    prints("data recover", "{folder}/data --ids none", varies=True, before=("restore {site}/backup {folder}/data --ids none",)),
    prints("restore", "{site}/backup {folder}/data --ids none --read-only", varies=True),
    prints("mirror", "{new}-mirror {new} --from {hosts} --once", before=(CREATE,), varies=True),
    prints("mirror", "/mirror --status", shows="ZXID", varies=True),
    serving("mirror", "{new}-mirror {new} --from {hosts}", "behind", mirror_copies, before=(CREATE,), varies=True),

    silent("lock", "{new} -- true", RUNS),
    silent("lock", "/lock --try -- true", RUNS, shows="HOLDER", status=4),
    silent("lock", "/lock -- true", RUNS, shows="HOLDER", until="waiting"),
    silent("semaphore", "{new} --limit 1 -- true", RUNS),
    silent("semaphore", "/leases --limit 1 -- true", RUNS, shows="HOLDER", until="waiting"),
    silent("elect", "/leader --try -- true", RUNS, shows="HOLDER", status=4),
    silent("elect", "/leader -- true", RUNS, shows="HOLDER", until="waiting"),
    silent("once", "{new} -- true", RUNS),
    silent("once", "/running -- true", RUNS, shows="HOLDER", until="waiting"),
    prints("revoke", "{new}", shows="HOLDER", before=(holder,)),

    silent("schedule", "'@every 100ms' {new} -- sh -c 'echo has run >&2'", RUNS, until="has run"),
    silent("schedule", YEARLY + " {new} -- true", RUNS, until="on duty", before=(schedule,)),
    prints("schedule next", "@hourly --after 2027-01-01T00:00:00Z -n 500", json=True),
    prints("schedule list", "/jobs", shows="NODE TIMETABLE", json=True, varies=True),
    prints("schedule status", "/schedule", shows="SCHEDULER", json=True, varies=True),
    prints("schedule status", "/jobs/{name:NODE}", shows=LAST_RUN, json=True, status=9, varies=True),
    silent("schedule run", "{new}", STATUS, before=(scheduler,)),
    silent("schedule pause", "{new}", STATUS, before=(scheduler,)),
    silent("schedule resume", "{new}", STATUS, before=(scheduler, "schedule pause {new}")),

    prints("agree propose", "/agreement {id} text --to {name:PARTY} --timeout 1m", ready=is_committed),
    silent("agree propose", "{new} r1 '' --to {name:PARTY}", "the change is aborted", shows="REASON", status=7,
           before=(change,)),
    silent("agree participate", "{new} {name:PARTY} --identity me -- true", RUNS, until="abort", shows="CHANGE",
           before=(lambda cell: cell.world.write_change(cell.path, cell.world.name("CHANGE")),)),
    prints("agree status", "/stuck", shows="CHANGE PARTY REASON", json=True),
    silent("agree abort", "{new} r1", STATUS, before=(change,)),
    silent("agree forget", "{new} r1", STATUS, before=(change, "agree forget {new} r1 --participant {name:PARTY}")),
    silent("agree forget", "{new} --participant {name:PARTY}", STATUS, before=(change,)),

    prints("config get", "/config", shows="VALUE", json=True),
    prints("config get", "/bytes", shows="VALUE"),
    prints("config get", "{new}", before=(large_value,)),
    silent("config get", "/config --output {folder}/value", "the value goes to the file"),
    prints("config set", "{new} value", json=True),
    endless("config watch", "/config", "VALUE", shows="VALUE", json=True),
    endless("config watch", "{new}", "old", before=(CREATE,), change="config set {new} new"),
    silent("config watch", "/config --output {folder}/value --count 1", "the value goes to the file"),
    silent("config watch", "/config -- sh -c 'echo has run >&2'", RUNS, until="has run"),
    prints("config history", "/config", shows="VALUE", json=True),
    prints("config rollback", "{new} 0 --json", shows="VALUE",
           before=("config set {new} {text:VALUE} --history 5", "config set {new} new --history 5")),
    prints("config answers", "/config", shows="CLIENT REASON", json=True),

    prints("id", "{new}"),
    prints("id", "{new} 5000 --block 1000"),
    prints("counter get", "/counter"),
    prints("counter add", "{new}"),
    silent("counter set", "{new} 1", STATUS),
    prints("counter compare", "/counter 1 2", status=4),
    endless("counter watch", "{new}", "7", before=("counter set {new} 7",), change="counter add {new}"),

    serving("services register", "shop host:1 --path {new}", "registered", has_child("/shop")),
    prints("services list", "", shows="SERVICE"),
    prints("services list", "{name:SERVICE}", shows=INSTANCE, json=True),
    endless("services watch", "{name:SERVICE}", "DETAIL", shows=INSTANCE, json=True),
    prints("services pick", "{name:SERVICE}", shows="ADDRESS", json=INSTANCE),

    silent("queue put", "{new} item", STATUS),
    prints("queue take", "{new}", shows="ITEM", json=True, before=("queue put {new} {text:ITEM}",),
           keeps=lambda cell: has_items([cell.world.text("ITEM").encode()])(cell)),
    prints("queue take", "{new}", before=(large_item,), keeps=has_items([LARGE])),
    prints("queue take", "{new} --count 20", before=(PUT,), keeps=has_items(ALL_ITEMS)),
    prints("queue take", "{new} --count 20 --try", before=(PUT,), keeps=has_items(ALL_ITEMS)),
    prints("queue take", "{new} --count 20 --form priority", before=(PUT + " --priority 1",),
           keeps=has_items(ALL_ITEMS, "priority")),
    prints("queue take", "{new} --count 20 --form delay", before=(PUT + " --delay 1ms",),
           keeps=has_items(ALL_ITEMS, "delay")),
    silent("queue consume", "{new} --count 1 -- true", RUNS, before=(PUT,)),
    prints("queue list", "/queue", shows="ITEM CONSUMER", json=True),
    prints("queue size", "/queue"),
    prints("queue retry", "{new}"),
    silent("queue remove", "{new} qn-0000000000", STATUS, before=(PUT,)),

    silent("barrier close", "{new}", STATUS),
    silent("barrier open", "{new}", STATUS, before=("barrier close {new}",)),
    silent("barrier pass", "{new}", STATUS),
    prints("barrier meet", "{new} --count 1", json=True),
    silent("barrier together", "{new} --count 1 -- true", RUNS),
    prints("barrier count-down", "{new} --count 2", json=True),
    silent("barrier await", "{new} --count 1", STATUS, before=("barrier count-down {new} --count 1",)),

    prints("members list", "/group", shows="MEMBER PAYLOAD", json=True, varies=True),
    prints("members list", "/party", shows="MEMBER", json=True, varies=True),
    endless("members watch", "/group", "MEMBER", shows="MEMBER PAYLOAD", json=True),
    endless("members watch", "/party", "MEMBER", shows="MEMBER"),
    endless("members health", "/party", "MEMBER", shows="MEMBER", json=True),
    serving("members join", "{new} me", "joined", has_child("/")),

    prints("progress show", "/progress", shows="WORKER NOTE", json=True),
    endless("progress watch", "/progress", "NOTE", shows="WORKER NOTE", json=True),
    silent("progress report", "{new} me", STATUS, input="1 begun\n"),
    prints("progress clear", "{new}"),

    prints("commands publish", "{new} reload"),
    prints("commands status", "/commands", shows="ORDER CLIENT RESULT", json=True),
    silent("commands wait", "/commands 0", STATUS, shows="CLIENT", status=1),
    silent("commands wait", "/commands 1 --timeout 100ms", STATUS, shows="CLIENT", status=4),
    endless("commands follow", "{new} me --oldest", "ORDER", shows="ORDER", json=True, before=(PUBLISH,),
            keeps=has_not_acknowledged),
    prints("commands follow", "{new} me --oldest --count 1", before=(PUBLISH,), keeps=has_not_acknowledged),
    prints("commands clients", "/commands", shows="CLIENT", json=True),
    silent("commands withdraw", "{new} 0", STATUS, before=(PUBLISH,)),
    prints("commands prune", "{new}"),
    silent("commands forget", "{new} {name:CLIENT}", STATUS, before=(PUBLISH, FOLLOW)),
]

#: A path for each kind of recipe, and what `inspect` shows of it.
RECIPES = {
    "/lock": "HOLDER WAITER", "/leases": "HOLDER", "/leader": "HOLDER", "/running": "HOLDER", "/once": "",
    "/schedule": "SCHEDULER", "/jobs/{name:NODE}": LAST_RUN, "/agreement": "PARTY HOLDER", "/stuck": "PARTY",
    "/config": "", "/counter": "", "/ids": "", "/services": "", "/services/{name:SERVICE}": "SERVICE", "/queue": "",
    "/gate": "", "/meeting": "", "/together": "", "/latch": "", "/group": "", "/party": "", "/progress": "",
    "/commands": "", "/mirror": "", "/names": "",
}
INSPECT = [prints("inspect", path, shows=shows, json=True, varies=True) for path, shows in RECIPES.items()]

#: zkCli.sh is silent there too, or writes to the error output.
AS_ZKCLI = "as zkCli.sh"

SHELL = [
    prints("shell", input="get /config\nls /names\n", shows="VALUE NODE"),
    prints("shell addWatch", input="addWatch {new}\ncreate {new}/{name:NODE}\nstat {new}\n", shows="NODE",
           before=(CREATE,), varies=True),
    silent("shell addauth", "digest user:password", AS_ZKCLI),
    silent("shell close", "", AS_ZKCLI),
    prints("shell config", "-s"),
    silent("shell connect", "{hosts}", AS_ZKCLI),
    silent("shell create", "{new} value", AS_ZKCLI),
    silent("shell delete", "{new}", AS_ZKCLI, before=(CREATE,)),
    silent("shell deleteall", "{new}", AS_ZKCLI, before=(CREATE,)),
    silent("shell delquota", "{new}", AS_ZKCLI, before=(CREATE, "shell setquota -n 5 {new}")),
    silent("shell exit", "", "as quit"),
    prints("shell get", "-s /bytes", shows="VALUE"),
    prints("shell get", "{new}", before=(large_value,)),
    prints("shell getAcl", "/guarded", shows="USER"),
    prints("shell getAllChildrenNumber", "/names"),
    prints("shell getEphemerals", input="create -e {new}{name:NODE}\ngetEphemerals\n", shows="NODE"),
    prints("shell help"),
    prints("shell history", input="sync /\nhistory\n"),
    prints("shell listquota", "/names/{name:NODE}", shows="NODE"),
    prints("shell ls", "/names", shows="NODE"),
    prints("shell ls", "-R /names", shows="NODE"),
    prints("shell printwatches"),
    silent("shell quit", "", AS_ZKCLI),
    prints("shell reconfig", input=f"connect {{ensemble}}\naddauth digest {SUPER_PASSWORD}\nreconfig -add {{member}}\n"),
    prints("shell redo", input="get /config\nredo 0\n", shows="VALUE"),
    silent("shell removewatches", "", AS_ZKCLI, input="addWatch /names\nprintwatches off\nremovewatches /names\n"),
    prints("shell set", "-s {new} value", before=(CREATE,)),
    prints("shell setAcl", "-s {new} world:anyone:cdrwa", before=(CREATE,)),
    silent("shell setquota", "-n 5 {new}", AS_ZKCLI, before=(CREATE,)),
    prints("shell stat", "/names"),
    prints("shell sync", "/"),
    prints("shell version"),
    prints("shell whoami"),
]


def with_json(row):
    shows = row.json if isinstance(row.json, str) else row.shows
    return row._replace(arguments=row.arguments + " --json", shows=shows)


ROWS = [each for row in TOOL + INSPECT + SHELL for each in ((row, with_json(row)) if row.json else (row,))]

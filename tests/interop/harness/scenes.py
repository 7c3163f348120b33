"""The requests whose answers are compared with Kafka's. `java/Answers.java` sends them.

A step is `verb vVERSION options`. Each scene has a transactional id, a group and a topic of two partitions.

  init, bump            InitProducerId; `expect` sends the producer id and epoch; `bump to=N` repeats it
  add, verify           AddPartitionsToTxn; `with=b` puts further producers into the batch
  add-group             AddOffsetsToTxn
  commit, abort         EndTxn
  describe, list, find  DescribeTransactions, ListTransactions, FindCoordinator
  await-timeout         until the coordinator has ended the open transaction
  produce               one transactional record; or `plain`, `idempotent`, `marker`
  marker, producers     WriteTxnMarkers, DescribeProducers
  fetch, offset         Fetch, ListOffsets; `committed` is the isolation level
  stage, store, stored  TxnOffsetCommit, OffsetCommit, OffsetFetch
  join, sync, heartbeat a member of a classic group, or of a group of the consumer protocol

  as=b                  another producer, with its own transactional id
  epoch=-1              added to the producer's epoch
  former, stranger      the producer id and epoch before the last change; a producer id that was never given out
  id=, group=, topic=   another name (a topic that does not exist), `empty` or `null`
  until-ok              repeated until it succeeds; otherwise only while the server says that it is busy
  p=0,1                 partitions; 0 if not named
  member, generation=0  the member's own id; added to its generation or epoch
"""

# Long enough for the requests that open the transaction on an overloaded machine.
TIMEOUT = "timeout=3000"
LAST_EPOCH = 32766


def steps(*parts):
    return [step.strip() for part in parts for step in part.replace("\n", ";").split(";") if step.strip()]


def each(versions, text):
    return ";".join(text.replace("vN", f"v{version}") for version in versions)


# A grid tries every request in every state as each of these, relative to the coordinator's epoch.
SENDERS = ["epoch=0", "epoch=-1", "epoch=-2", "epoch=1", "stranger"]
READY = "bump v5 to=2"
OLD_STATES = {
    "unknown": "",
    "Empty": READY,
    "Empty after an init that expected its epoch": f"{READY}; init v5 expect",
    "Ongoing": f"{READY}; add v3; produce v11",
    "Empty after fencing": f"{READY}; add v3; produce v11; init v5",
    "CompleteCommit by v4": f"{READY}; add v3; produce v11; commit v4",
    "CompleteAbort by v4": f"{READY}; add v3; produce v11; abort v4",
    "timed out after add v3": f"{READY} {TIMEOUT}; add v3; await-timeout",
}
NEW_STATES = {
    "Ongoing by produce v12": f"{READY}; produce v12",
    "Ongoing after a commit v5": f"{READY}; produce v12; commit v5; produce v12",
    "Empty after fencing produce v12": f"{READY}; produce v12; init v5",
    "CompleteCommit by v5": f"{READY}; produce v12; commit v5",
    "CompleteAbort by v5": f"{READY}; produce v12; abort v5",
    "timed out after produce v12": f"{READY} {TIMEOUT}; produce v12; await-timeout",
}
OLD_REQUESTS = steps("init v5 expect; add v3; verify v5; add-group v4; commit v4; abort v4; produce v11 briefly; stage v4")
NEW_REQUESTS = steps("add v5; commit v5; abort v5; produce v12 briefly; stage v5")


def grid(level):
    """State → (the steps that lead there, the requests to try)."""
    states = {**OLD_STATES, **NEW_STATES} if level == 2 else OLD_STATES
    requests = OLD_REQUESTS + NEW_REQUESTS if level == 2 else OLD_REQUESTS
    return {state: (steps(way, "describe adopt"), requests) for state, way in states.items()}


READ = "fetch v17; fetch v17 committed; offset v10; offset v10 committed; producers"

AT_EVERY_LEVEL = {
    "old protocol": steps(
        "init v4; describe; add v3 p=0,1; describe; add v3; produce v11; produce v11 sequence=0; produce v11 sequence=5",
        READ,
        "add-group v3; stage v3 offset=5; describe; commit v3; commit v3; abort v3; describe; stored v9 stable",
        READ,
        "produce v11; add v3; produce v11; abort v3; abort v3; commit v3; describe; fetch v17 p=1",
        READ,
    ),
    "fencing": steps(
        "init v5; add v3; produce v11; add-group v3; stage v3; init v5; describe; stored v9 stable",
        READ,
        each((3, 10, 11, 12, 13), "produce vN former"),
        each((3, 4, 5), "init vN expect former"),
        each(range(6), "add vN former"),
        each(range(5), "add-group vN former"),
        each(range(6), "commit vN former"),
        each(range(7), "stage vN former"),
    ),
    "a producer ends its own transaction by init": steps(
        "init v5; add v3; produce v11; init v5 expect; describe; init v5 expect former; describe; fetch v17 committed",
    ),
    "timeout": steps(
        f"init v5 {TIMEOUT}; add v3; produce v11; await-timeout; describe",
        READ,
        "produce v11; commit v4; abort v4; init v5 expect; describe",
    ),
    "a batch overtakes one that was refused": steps(
        "init v5; produce v11; add v3 p=0,1; produce v11 sequence=1; produce v11; produce v11 p=1 sequence=1; fetch v17",
    ),
    "produce without add": steps(
        "init v5", each((3, 10, 11), "produce vN"), "add v3 p=1; produce v11 p=0,1; produce v10; describe; produce v12; describe",
    ),
}

# At level 0 Kafka never gets over an EndTxn v5, which no client sends there.
AT_LEVEL_2 = {
    "new protocol": steps(
        "init v5; produce v12 p=0,1; describe; produce v13; produce v13 sequence=1; stage v5 offset=5; describe",
        "commit v5; commit v5 former; abort v5 former; describe; stored v9 stable",
        READ,
        "produce v12 former; produce v12 sequence=2; produce v12; abort v5; abort v5 former; commit v5 former; describe",
        READ,
    ),
    "empty transactions": steps(
        "init v5; commit v4; abort v4; commit v5; abort v5; describe; abort v5 former; abort v5; commit v5",
        "add v3; commit v5; abort v5; describe; fetch v17 committed; add v3 p=; describe",
    ),
    "find": steps(each(range(1, 7), "find vN"), "find v3 id=empty; find v6 id=empty"),
    "init": steps(
        each(range(6), "init vN"),
        "init v5 id=empty; init v5 timeout=0; init v5 timeout=-1; init v5 timeout=900001; init v5 timeout=900000; describe",
        "init v5 expect no-id; init v5 expect no-epoch; init v5 expect; init v5 expect former; init v5; init v5 expect former",
        "init v5 as=b id=null timeout=-1; init v5 as=b id=null expect; describe id=empty; describe id=other",
    ),
    "every version of add and end": steps(
        "init v5", each(range(5), "add vN; add-group vN; commit vN"), "add v5; commit v5; describe; fetch v17 committed",
    ),
    "add": steps(
        "init v5; add v3 p=0,7; add v3 topic=absent; add v5 p=0,7; verify v5 p=0,7; add v3 p=-1; describe",
        "add v3 id=empty; add v5 id=empty; verify v5 id=empty; add-group v4 id=empty; commit v4 id=empty; commit v5 id=empty",
        "add v3 p=0,0; verify v4 p=0,1; verify v5 p=0,1; add-group v4 group=empty; describe",
    ),
    "batches": steps(
        "init v5; init v5 as=b; add v4 with=b,c; describe; describe as=b; verify v5 p=0,1 with=b; add v5 epoch=1 with=b",
    ),
    "produce": steps(
        "init v5; produce v11 id=null; produce v12 id=null; produce v12 id=empty; produce v12 id=other; produce v12 topic=absent",
        "produce v13 topic=absent; describe; produce v12 sequence=3; describe; produce v12 p=0,7; produce v12 acks=1",
        "produce v12 idempotent; produce v12 idempotent id=null; produce v12 plain; produce v12 marker",
        "commit v5; produce v12 idempotent id=null; produce v12; describe; fetch v17; produce v12 epoch=1",
    ),
    "timeout in the new protocol": steps(
        f"init v5 {TIMEOUT}; produce v12; await-timeout; describe; produce v12; commit v5; abort v5; describe; fetch v17 committed",
    ),
    "reading": steps(
        "init v5; init v5 as=b; init v5 as=c; produce v12 plain id=null; produce v12 time=1000000",
        "produce v12 as=b time=2000000; produce v12 plain id=null",
        READ,
        "fetch v4 committed; fetch v4; fetch v17 committed from=1; fetch v17 committed from=3; fetch v17 committed from=4",
        "fetch v17 committed from=5; offset v1; offset v2 committed; offset v10 special=-2 committed",
        "offset v10 time=1500000; offset v10 time=1500000 committed; offset v10 special=-3; offset v10 special=-3 committed",
        "abort v5 as=b; fetch v17 committed; produce v12 as=c; abort v5; fetch v17 committed; commit v5 as=c; produce v12; abort v5",
        READ,
        "fetch v17 committed bytes=1; fetch v17 committed from=1 bytes=1; fetch v17 committed from=4; fetch v17 committed from=5",
        "fetch v17 committed from=7; fetch v17 committed from=9; fetch v17 committed from=10; fetch v12 committed p=7",
        "producers p=0,1,7; producers topic=absent",
    ),
    "markers": steps(
        "init v5; init v5; produce v12; marker v1 epoch=-1; marker v2 level=2; producers; marker v1 coordinator=3; producers",
        "marker v1 coordinator=2; marker v1 coordinator=3; marker v2 level=2 coordinator=3; marker v2 level=2 epoch=1 coordinator=3 commit",
        "marker v2 level=1 epoch=1 coordinator=-1; marker v1 p=1,7; marker v1 topic=absent; marker v1 stranger commit",
        READ,
    ),
    "list": steps(
        "init v5; init v5 as=b; init v5 as=c; init v5 as=d; add v3 as=b; add v3 as=c; commit v5 as=c; add v3 as=d; abort v5 as=d",
        each(range(3), "list vN"),
        "list v0 states=Ongoing; list v0 states=Empty,CompleteAbort; list v0 states=ongoing,Nonsense; list v0 states=Ongoing,Nonsense",
        "list v0 states=Dead,PrepareEpochFence,PrepareCommit,PrepareAbort; list v0 producers=a,c; list v0 producers=e",
        "list v0 producers=a,b states=Ongoing; list v1 longer=0; list v1 longer=3600000; list v1 longer=-5",
        "list v2 pattern=.*[.][ab]; list v2 pattern=b; list v2 pattern=; list v2 pattern=(; list v2 pattern=.*b states=Empty",
    ),
    "every version of stage": steps(
        "init v5", each(range(5), "stage vN"), "describe-group; add-group v4",
        ";".join(f"stage v{version} offset={version}" for version in range(7)),
        "describe-group", each((1, 6), "stored vN"), each(range(7, 11), "stored vN stable p=0,1"),
        "stored v9; stored v9 all; stored v9 all stable; commit v5", each((1, 7, 10), "stored vN"),
    ),
    "stage": steps(
        "init v5; stage v5 topic=absent; stage v6 topic=absent; describe; stage v5 p=0,7; stage v6 p=1,7 no-metadata; stage v5 metadata=5000",
        "stage v5 group=empty; stage v5 id=other; stage v5 id=empty; commit v5; stored v9 all",
        each((3, 5, 6), "stage vN group=absent member=x generation=2"), "describe-group group=absent",
        "stage v5 member=x; stage v5 generation=2",
    ),
    "pending offsets": steps(
        "init v5; init v5 as=b; store offset=1 p=0,1; stage v5 offset=2; stored v9 p=0,1; stored v9 p=0,1 stable; stored v9 all stable",
        "abort v5; stored v9 stable; stage v5 offset=3; store offset=4; stored v9; stored v9 stable; commit v5; stored v9 stable",
        "stage v5 offset=5; stage v5 as=b offset=6; commit v5 as=b; stored v9; stored v9 stable; commit v5; stored v9 stable",
        "stage v5 offset=7; stage v5 as=b offset=8; commit v5; stored v9; abort v5 as=b; stored v9 stable",
    ),
    "deleting pending offsets": steps(
        "init v5; store offset=1; stage v5 offset=2 p=0,1; delete-offsets; stored v9 p=0,1 stable; commit v5; stored v9 p=0,1 stable",
        "stage v5 offset=3; delete-group; describe-group; stored v9 p=0,1 stable; commit v5; stored v9 p=0,1 stable; describe-group",
        "stage v5 offset=4; describe-group; delete-offsets; stored v9 stable; abort v5; describe-group; delete-group",
    ),
}

MEMBERS = """stage vN member generation=0; stage vN member generation=-1; stage vN member generation=1; stage vN member
    stage vN member=x generation=0; stage vN generation=0; stage vN"""
STATIC_MEMBERS = """stage vN member generation=0 instance=i; stage vN member generation=0; stage vN member=x generation=0 instance=i
    stage vN member generation=0 instance=j; stage vN instance=i"""
AT_LEVEL_2 |= {
    "classic group": steps(
        "init v5; add-group v4; join; stage v5 member generation=0; sync; stage v2", each((3, 6), MEMBERS), "commit v5; stored v9 stable",
    ),
    "classic group, static member": steps("init v5; join instance=i; sync instance=i", each((5, 6), STATIC_MEMBERS)),
    "consumer group": steps("init v5; add-group v4; heartbeat; stage v2", each((3, 5, 6), MEMBERS), "commit v5; stored v9 stable"),
    "consumer group, static member": steps("init v5; heartbeat instance=i", each((5, 6), STATIC_MEMBERS)),
}

# 32,766 requests each before the first that matters.
LAST = f"bump v5 to={LAST_EPOCH}"
EXHAUSTION = {
    "last epoch, init": steps(LAST, "init v5 expect; init v5 expect former; describe; add v3 former; init v5"),
    "last epoch, commit": steps(
        LAST, "add v3; commit v4; describe; produce v12; commit v5; describe; commit v5 former; abort v5 former; produce v12 former",
        "produce v12; commit v5 former; commit v5", READ,
    ),
    "last epoch, fencing": steps(LAST, "produce v12; init v5; describe; commit v5 former; produce v12 former", READ),
    "last epoch, timeout": steps(
        f"{LAST} {TIMEOUT}; produce v12; await-timeout; describe; commit v5; init v5 expect; describe; fetch v17 committed",
    ),
}


def stories(level, exhaustion):
    if level != 2:
        return AT_EVERY_LEVEL
    return {**AT_EVERY_LEVEL, **AT_LEVEL_2, **(EXHAUSTION if exhaustion else {})}

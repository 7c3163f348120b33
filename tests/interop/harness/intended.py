"""Where Raudal answers otherwise than Kafka on purpose: the reason, and a pattern for the lines of such differences."""

INTENDED = {
    "InitProducerId that expects another epoch does not abort the open transaction of the current one": (
        r"level ., in state Ongoing.*: init v5 expect epoch=(-1|-2|1): Kafka: .* > .*; here: PRODUCER_FENCED"
    ),
    "At level 0 too, a producer that aborts its own transaction by InitProducerId is not fenced by that": (
        r"level 0, (in state Ongoing: init v5 expect epoch=0|a producer ends its own transaction by init: step [4-7], .*): "
        r"Kafka: .*; here: (ok P/3 > Empty P/3|ok P/1|Empty P/1 .*)"
    ),
    "At level 0 Produce v12 adds its partition; Kafka refuses it, and then every request of that transactional id": (
        r"level 0, produce without add: step (9|10), .*; here: (ok at 0|Ongoing P/0 .* \[topic 0, 1\])"
    ),
    "EndTxn v5 with the former epoch is a retry only if an EndTxn v5 raised the epoch": (
        r"level 2, in state Complete\w+ by v4: (commit|abort) v5 epoch=-1: Kafka: .*; here: PRODUCER_FENCED"
    ),
    "A group that only a transaction's offsets made is gone when the transaction aborts": (
        r"level 2, deleting pending offsets: step 2[01], .*: Kafka: ok.*; here: GROUP_ID_NOT_FOUND.*"
    ),
    "Fetch names the aborted transactions of the batches that it returns; Kafka may name later ones too": (
        r"level 2, reading: step (27|39), .*; here: ok high \d+ stable \d+ aborted \[\] \[0 plain\]"
        r"|level 2, reading: step 40, .*; here: ok high 10 stable 10 aborted \[P from 1\] \[1 P/0\]"
    ),
}

# The same for the scenes that use up all epochs, which not every run has.
INTENDED_AT_LAST_EPOCH: dict[str, str] = {
    "A new producer id starts at epoch 0, even if InitProducerId has first aborted a transaction": (
        r"level 2, last epoch, fencing: step [34], .*: Kafka: (ok|Empty) Q/1(.*); here: \1 Q/0\2"
    ),
}

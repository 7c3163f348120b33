import sys
from pathlib import Path

# The folders of suitekit, and of the interop suite's harness.
TESTS = Path(__file__).resolve().parents[2]
sys.path += [str(TESTS), str(TESTS / "interop")]

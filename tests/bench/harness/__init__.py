"""What `tests/bench/run` is made of."""

import sys
from pathlib import Path

# The folder of suitekit.
sys.path.append(str(Path(__file__).resolve().parents[2]))

"""What the suites in Python share. A suite adds the folder `tests` to its path to import this package."""

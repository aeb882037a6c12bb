"""Generates sites on the real old servers, migrates them and compares logins. `verdicts.py` is the entry point."""

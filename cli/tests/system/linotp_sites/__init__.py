"""Compares Tessera with LinOTP after a migration.

Each file in `recorded` holds a generated site: the database that a real LinOTP of that version wrote, its key and
configuration, and requests with LinOTP's verdicts. `generator` makes new sites for a live LinOTP 2.11.1.
"""

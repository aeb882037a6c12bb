"""The library of the Python tests and benchmarks.

Only the pytest plug-ins, `fixtures` and `sandbox`, may import more than the standard library: release builds run
`benches/train.py` with a bare Python.
"""

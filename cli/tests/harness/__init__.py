"""The library of the Python tests and benchmarks."""

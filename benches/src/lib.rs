//! Tessera's benchmarks: the load generator `tessera-bench` and the micro-benchmarks in `benches/`.

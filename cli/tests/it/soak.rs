//! Tests with large data sets, run by `./test soak`.

mod lists;

//! Tests with much data, which `./test soak` runs.

mod lists;

mod check;
mod check_s;
mod check_t;
mod idempotency;
mod lock;
mod resolvers;
mod samlcheck;
mod simplecheck;

mod check;
mod check_s;
mod check_t;
mod lock;
mod repeat;
mod resolvers;
mod samlcheck;
mod simplecheck;

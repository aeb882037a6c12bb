/* A PAM application that fails if the module disturbs it: pam_host SCENARIO SERVICE USER ANSWER...
 *
 * Prompts get the answers in order, and the last answer repeats. Every login must succeed.
 */
#define _GNU_SOURCE
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <security/pam_appl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

enum { DESCRIPTORS_MAX = 256, SOCKET_PAIRS = 8, THREADS = 4, SMALL_STACK_BYTES = 64 * 1024 };

static const char *service, *user;
static char **answers;
static void (*on_prompt)(void);
static atomic_bool writing;

static int converse(int count, const struct pam_message **messages, struct pam_response **responses, void *data) {
    assert(count == 1);
    if (on_prompt) on_prompt();
    *responses = calloc(1, sizeof **responses);
    (*responses)->resp = strdup(answers[0]);
    if (answers[1]) answers++;
    return PAM_SUCCESS;
}

static pam_handle_t *start(void) {
    static const struct pam_conv conversation = {converse, NULL};
    pam_handle_t *handle;
    assert(pam_start(service, user, &conversation, &handle) == PAM_SUCCESS);
    return handle;
}

/* libpam calls dlopen and dlclose on the module for every login. */
static void log_in(void) {
    pam_handle_t *handle = start();
    assert(pam_authenticate(handle, 0) == PAM_SUCCESS);
    pam_end(handle, PAM_SUCCESS);
}

static void assert_nothing_is_left(void) {
    for (int fd = 3; fd < DESCRIPTORS_MAX; fd++) assert(fcntl(fd, F_GETFD) == -1);
    assert(waitpid(-1, NULL, WNOHANG) == -1 && errno == ECHILD);
    /* A joined thread stays listed for a moment. A leaked one makes the test time out. */
    struct stat tasks;
    do {
        sched_yield();
        assert(stat("/proc/self/task", &tasks) == 0);
    } while (tasks.st_nlink > 3);
}

static void leaks(void) {
    on_prompt = assert_nothing_is_left;
    log_in();
    log_in();
    assert_nothing_is_left();
}

/* Continues in a child that has closed its descriptors, as a daemon does. */
static void daemonize(void) {
    int status;
    if (fork() != 0) _exit(wait(&status) == -1 || status != 0);
    closefrom(3);
}

static void forks(void) {
    log_in();
    daemonize();
    on_prompt = daemonize;
    log_in();
}

static void reused_descriptors(void) {
    int sockets[2 * SOCKET_PAIRS];
    char received[2];
    log_in();
    closefrom(3);
    for (int i = 0; i < SOCKET_PAIRS; i++) assert(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, sockets + 2 * i) == 0);
    for (int i = 0; i < 2 * SOCKET_PAIRS; i++) assert(write(sockets[i], "x", 1) == 1);
    log_in();
    for (int i = 0; i < 2 * SOCKET_PAIRS; i++) assert(read(sockets[i], received, sizeof received) == 1);
}

static void *write_to_closed_stdio(void *unused) {
    while (writing) {
        for (int fd = 0; fd < 3; fd++) assert(write(fd, "log line", 8) == -1 && errno == EBADF);
        sched_yield();
    }
    return NULL;
}

/* Writes between the two prompts only, because libpam later opens its audit socket as descriptor 0. */
static void toggle_writer(void) {
    static pthread_t writer;
    writing = !writing;
    assert((writing ? pthread_create(&writer, NULL, write_to_closed_stdio, NULL) : pthread_join(writer, NULL)) == 0);
}

static void closed_stdio(void) {
    pam_handle_t *handle = start();
    closefrom(0);
    on_prompt = toggle_writer;
    assert(pam_authenticate(handle, 0) == PAM_SUCCESS);
    for (int fd = 0; fd < 3; fd++) assert(fcntl(fd, F_GETFD) == -1);
}

static void assert_main_thread(int number) { assert(gettid() == getpid()); }

/* A timer keeps interrupting system calls, and the host has a SIGPIPE of its own pending. */
static void signals(void) {
    sigset_t mask, pending;
    struct sigaction before[SIGSYS + 1], after;
    sigemptyset(&mask);
    sigaddset(&mask, SIGPIPE);
    sigprocmask(SIG_SETMASK, &mask, NULL);
    raise(SIGPIPE);
    sigaction(SIGALRM, &(struct sigaction){.sa_handler = assert_main_thread}, NULL);
    for (int number = 1; number <= SIGSYS; number++) sigaction(number, NULL, &before[number]);
    setitimer(ITIMER_REAL, &(struct itimerval){{0, 500}, {0, 500}}, NULL);
    log_in();
    sigprocmask(SIG_SETMASK, NULL, &mask);
    for (int number = 1; number <= SIGSYS; number++) {
        sigaction(number, NULL, &after);
        assert(after.sa_handler == before[number].sa_handler);
        assert(sigismember(&mask, number) == (number == SIGPIPE));
    }
    assert(sigpending(&pending) == 0 && sigismember(&pending, SIGPIPE));
}

static void *log_in_on_thread(void *handle) {
    assert(pam_authenticate(handle, 0) == PAM_SUCCESS);
    pthread_testcancel();
    return NULL;
}

static void run_threads(void *expected) {
    pthread_t ids[THREADS];
    pthread_attr_t attributes;
    void *result;
    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, SMALL_STACK_BYTES);
    for (int i = 0; i < THREADS; i++) assert(pthread_create(&ids[i], &attributes, log_in_on_thread, start()) == 0);
    for (int i = 0; i < THREADS; i++) assert(pthread_join(ids[i], &result) == 0 && result == expected);
}

static void threads(void) { run_threads(NULL); }

static void cancel_self(void) { pthread_cancel(pthread_self()); }

static void cancellation(void) {
    on_prompt = cancel_self;
    run_threads(PTHREAD_CANCELED);
}

/* Too few descriptors must never look like an outage or a bad option, which would trigger an emergency rule.
 * PAM_SYSTEM_ERR comes from libpam, when it cannot open its audit socket. */
static void descriptor_limit(void) {
    pam_handle_t *handle = start();
    int result = PAM_AUTH_ERR;
    for (rlim_t limit = 3; result == PAM_AUTH_ERR || result == PAM_SYSTEM_ERR; limit++) {
        assert(setrlimit(RLIMIT_NOFILE, &(struct rlimit){limit, DESCRIPTORS_MAX}) == 0);
        result = pam_authenticate(handle, 0);
    }
    assert(result == PAM_SUCCESS);
}

int main(int count, char **arguments) {
    static const struct {
        const char *name;
        void (*run)(void);
    } scenarios[] = {
        {"leaks", leaks},
        {"forks", forks},
        {"reused-descriptors", reused_descriptors},
        {"closed-stdio", closed_stdio},
        {"signals", signals},
        {"threads", threads},
        {"cancellation", cancellation},
        {"descriptor-limit", descriptor_limit},
    };
    assert(count > 4);
    service = arguments[2];
    user = arguments[3];
    answers = arguments + 4;
    for (size_t i = 0; i < sizeof scenarios / sizeof *scenarios; i++) {
        if (strcmp(scenarios[i].name, arguments[1]) == 0) {
            scenarios[i].run();
            return EXIT_SUCCESS;
        }
    }
    return EXIT_FAILURE;
}

/* A PKCS#11 module that forwards to SoftHSM, for test_hsm.py. It logs its use to DIRECTORY/calls, and misbehaves while
 * DIRECTORY/hang, DIRECTORY/crash, DIRECTORY/read-write or DIRECTORY/final-try exists. */

#include <dlfcn.h>
#include <p11-kit-1/p11-kit/pkcs11.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

static CK_FUNCTION_LIST *real, proxy;

static void record(const char *call) {
    FILE *log = fopen(DIRECTORY "/calls", "a");
    fprintf(log, "%s %d\n", call, getpid());
    fclose(log);
}

static CK_RV token_info(CK_SLOT_ID slot, CK_TOKEN_INFO *info) {
    CK_RV result = real->C_GetTokenInfo(slot, info);
    if (access(DIRECTORY "/final-try", F_OK) == 0) info->flags |= CKF_USER_PIN_FINAL_TRY;
    return result;
}

/* Behaves like a write-protected token, or like AWS CloudHSM 5.1, which has no read-only sessions. */
static CK_RV open_session(CK_SLOT_ID slot, CK_FLAGS flags, void *application, CK_NOTIFY notify, CK_SESSION_HANDLE *session) {
    int needs_write = access(DIRECTORY "/read-write", F_OK) == 0;
    if (needs_write && !(flags & CKF_RW_SESSION)) return CKR_FUNCTION_FAILED;
    if (!needs_write && (flags & CKF_RW_SESSION)) return CKR_TOKEN_WRITE_PROTECTED;
    return real->C_OpenSession(slot, flags, application, notify, session);
}

static CK_RV log_in(CK_SESSION_HANDLE session, CK_USER_TYPE user, CK_BYTE *pin, CK_ULONG length) {
    record("login");
    /* Like a vendor's library in debug mode. */
    for (int output = 1; output <= 2; output++) dprintf(output, "PIN %.*s", (int)length, pin);
    if (access(DIRECTORY "/crash", F_OK) == 0) abort();
    return real->C_Login(session, user, pin, length);
}

CK_RV C_GetFunctionList(CK_FUNCTION_LIST **list) {
    record("load");
    if (access(DIRECTORY "/hang", F_OK) == 0) {
        record("hang");
        while (access(DIRECTORY "/hang", F_OK) == 0) usleep(100000);
    }
    /* SoftHSM rewrites its token file at each login, which makes concurrent processes fail. */
    flock(fileno(fopen(DIRECTORY "/calls", "r")), LOCK_EX);
    ((CK_C_GetFunctionList)dlsym(dlopen(MODULE, RTLD_NOW), "C_GetFunctionList"))(&real);
    proxy = *real;
    proxy.C_GetTokenInfo = token_info;
    proxy.C_OpenSession = open_session;
    proxy.C_Login = log_in;
    *list = &proxy;
    return CKR_OK;
}

/* Stands in for libpam and a program that uses it, because Debian's libpam needs a newer glibc than the oldest supported one.
 * Usage: PROGRAM MODULE USER PASSWORD OPTION...  The exit code is the module's result. */
#include <dlfcn.h>
#include <security/pam_ext.h>
#include <security/pam_modules.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct pam_handle {
    const void *items[PAM_AUTHTOK_TYPE + 1];
};

int pam_get_item(const pam_handle_t *handle, int type, const void **item) {
    *item = handle->items[type];
    return PAM_SUCCESS;
}

/* The module sets only strings. */
int pam_set_item(pam_handle_t *handle, int type, const void *item) {
    handle->items[type] = item ? strdup(item) : NULL;
    return PAM_SUCCESS;
}

int pam_get_user(pam_handle_t *handle, const char **user, const char *prompt) {
    return pam_get_item(handle, PAM_USER, (const void **)user);
}

void pam_syslog(const pam_handle_t *handle, int priority, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    vfprintf(stderr, format, arguments);
    va_end(arguments);
}

static int answer(int count, const struct pam_message **messages, struct pam_response **responses, void *password) {
    *responses = calloc(count, sizeof **responses);
    for (int i = 0; i < count; i++) (*responses)[i].resp = strdup(password);
    return PAM_SUCCESS;
}

int main(int argc, char **argv) {
    void *module = dlopen(argv[1], RTLD_NOW);
    if (!module) {
        fputs(dlerror(), stderr);
        return PAM_OPEN_ERR;
    }
    struct pam_conv conversation = {answer, argv[3]};
    pam_handle_t handle = {{[PAM_SERVICE] = "test", [PAM_USER] = argv[2], [PAM_CONV] = &conversation}};
    int (*authenticate)(pam_handle_t *, int, int, char **) = dlsym(module, "pam_sm_authenticate");
    int result = authenticate(&handle, 0, argc - 4, argv + 4);
    dlclose(module);
    return result;
}

/* Runs a program and presses Ctrl-C at its hidden prompt. Wine 8.0 does not pass that key on from a Linux terminal.
 * Exits with the program's code, or with 1 if the program did not restore the console mode. */

#include <process.h>
#include <windows.h>

static DWORD console_mode(void) {
    DWORD mode = 0;
    GetConsoleMode(GetStdHandle(STD_INPUT_HANDLE), &mode);
    return mode;
}

int main(int argc, const char **argv) {
    DWORD original = console_mode(), written, code = 1;
    INPUT_RECORD key = {KEY_EVENT, {.KeyEvent = {TRUE, 1, 'C', 0, {3}, LEFT_CTRL_PRESSED}}};
    HANDLE program = (HANDLE)_spawnv(_P_NOWAIT, argv[1], argv + 1);
    while (console_mode() & ENABLE_ECHO_INPUT && WaitForSingleObject(program, 50) == WAIT_TIMEOUT) {
    }
    WriteConsoleInputW(GetStdHandle(STD_INPUT_HANDLE), &key, 1, &written);
    WaitForSingleObject(program, INFINITE);
    GetExitCodeProcess(program, &code);
    return console_mode() == original ? code : 1;
}

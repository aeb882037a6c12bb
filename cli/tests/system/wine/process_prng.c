/* bcryptprimitives.dll for Wine 8.0, which lacks it. Rust programs get random bytes from it on Windows 10 and later. */

#include <windows.h>
#include <ntsecapi.h>

__declspec(dllexport) BOOL WINAPI ProcessPrng(BYTE *data, SIZE_T size) {
    return RtlGenRandom(data, size);
}

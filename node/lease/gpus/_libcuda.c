/*
 * Stands for the CUDA driver's library in tests on machines without a GPU. It has the functions that `units.py`
 * calls, with the signatures of NVIDIA's cuda.h, and computes on the host's memory. The file `plan` beside the library
 * says how it behaves: FUNCTION CODE makes a function fail, `FUNCTION hang` never returns, and `corrupt` changes data.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

typedef int CUresult, CUdevice;
typedef unsigned long long CUdeviceptr;
typedef struct { char bytes[16]; } CUuuid;
typedef struct context *CUcontext;
typedef struct module *CUmodule;
typedef struct function *CUfunction;
typedef struct stream *CUstream;

enum { SUCCESS, INVALID_VALUE, OUT_OF_MEMORY, NOT_INITIALIZED, INVALID_CONTEXT = 201, INVALID_PTX = 218, NOT_FOUND = 500 };

static int initialised, context, module;
static CUcontext current;

static void plan_file(char *path) {
    Dl_info self;
    dladdr((void *)plan_file, &self);
    strcpy(path, self.dli_fname);
    strcpy(strrchr(path, '/') + 1, "plan");
}

static CUresult planned(const char *name) {
    char path[4096], what[64], how[64];
    plan_file(path);
    FILE *file = fopen(path, "r");
    CUresult code = SUCCESS;
    while (file && fscanf(file, "%63s %63s", what, how) == 2) {
        if (strcmp(what, name)) continue;
        if (!strcmp(how, "hang")) for (;;) pause();
        code = atoi(how);
    }
    if (file) fclose(file);
    return code;
}

#define BEGIN(ready) do { CUresult code = planned(__func__); if (code) return code; if (!(ready)) return NOT_INITIALIZED; } while (0)

CUresult cuInit(unsigned int flags) { BEGIN(1); initialised = 1; return flags ? INVALID_VALUE : SUCCESS; }
CUresult cuDriverGetVersion(int *version) { BEGIN(1); *version = 13000; return SUCCESS; }
CUresult cuDeviceGetCount(int *count) { BEGIN(initialised); *count = 1; return SUCCESS; }
CUresult cuDeviceGet(CUdevice *device, int ordinal) { BEGIN(initialised); *device = 0; return ordinal ? 101 : SUCCESS; }

CUresult cuDeviceGetUuid(CUuuid *uuid, CUdevice device) {
    BEGIN(initialised && device == 0);
    for (int i = 0; i < 16; i++) uuid->bytes[i] = (char)(i * 17);
    return SUCCESS;
}

CUresult cuDevicePrimaryCtxRetain(CUcontext *result, CUdevice device) {
    BEGIN(initialised && device == 0);
    *result = (CUcontext)&context;
    return SUCCESS;
}

CUresult cuCtxSetCurrent(CUcontext given) {
    BEGIN(initialised);
    current = given;
    return given == (CUcontext)&context ? SUCCESS : INVALID_CONTEXT;
}

CUresult cuMemAlloc_v2(CUdeviceptr *pointer, size_t bytes) {
    BEGIN(current);
    *pointer = (CUdeviceptr)(uintptr_t)malloc(bytes);
    return *pointer ? SUCCESS : OUT_OF_MEMORY;
}

CUresult cuMemFree_v2(CUdeviceptr pointer) { BEGIN(current); free((void *)(uintptr_t)pointer); return SUCCESS; }

CUresult cuMemcpyHtoD_v2(CUdeviceptr to, const void *from, size_t bytes) {
    BEGIN(current);
    memcpy((void *)(uintptr_t)to, from, bytes);
    if (planned("corrupt")) ((char *)(uintptr_t)to)[bytes / 3] ^= 4;
    return SUCCESS;
}

CUresult cuMemcpyDtoH_v2(void *to, CUdeviceptr from, size_t bytes) {
    BEGIN(current);
    memcpy(to, (void *)(uintptr_t)from, bytes);
    return SUCCESS;
}

/* The kernels of `units.py`, with the numbers of threads in both directions. */
typedef void kernel(unsigned int x, unsigned int y, void **parameters);

static void fill(unsigned int x, unsigned int y, void **parameters) {
    float *matrix = *(float **)parameters[0];
    for (uint32_t i = 0; i < x * y; i++) {
        uint32_t value = i * 2654435761u + *(uint32_t *)parameters[1];
        value = (value ^ value >> 15) * 2246822519u;
        matrix[i] = (value ^ value >> 13) % 61;
    }
}

static void multiply(unsigned int x, unsigned int y, void **parameters) {
    float *left = *(float **)parameters[0], *right = *(float **)parameters[1];
    unsigned char *product = *(unsigned char **)parameters[2];
    uint32_t size = *(uint32_t *)parameters[3], sums[x];
    for (uint32_t row = 0; row < 4 * y; row++) {
        memset(sums, 0, sizeof sums);
        for (uint32_t k = 0; k < size; k++)
            for (uint32_t column = 0; column < x; column++)
                sums[column] += (uint32_t)left[row * size + k] * (uint32_t)right[k * size + column];
        for (uint32_t column = 0; column < x; column++) product[row * size + column] = sums[column] % 61;
    }
    if (planned("miscount")) product[size] ^= 1;
}

CUresult cuModuleLoadData(CUmodule *result, const void *image) {
    BEGIN(current);
    *result = (CUmodule)&module;
    return strstr(image, ".version") ? SUCCESS : INVALID_PTX;
}

CUresult cuModuleGetFunction(CUfunction *result, CUmodule from, const char *name) {
    BEGIN(current && from == (CUmodule)&module);
    *result = (CUfunction)(!strcmp(name, "fill") ? fill : !strcmp(name, "multiply") ? multiply : NULL);
    return *result ? SUCCESS : NOT_FOUND;
}

CUresult cuLaunchKernel(CUfunction what, unsigned int gridX, unsigned int gridY, unsigned int gridZ, unsigned int blockX,
                        unsigned int blockY, unsigned int blockZ, unsigned int shared, CUstream stream, void **parameters,
                        void **extra) {
    BEGIN(current);
    if (gridZ != 1 || blockY != 1 || blockZ != 1 || shared || stream || extra) return INVALID_VALUE;
    ((kernel *)what)(gridX * blockX, gridY, parameters);
    return SUCCESS;
}

CUresult cuGetErrorName(CUresult code, const char **text) {
    *text = code == 999   ? "CUDA_ERROR_UNKNOWN"
            : code == 46  ? "CUDA_ERROR_DEVICE_UNAVAILABLE"
            : code == 802 ? "CUDA_ERROR_SYSTEM_NOT_READY"
            : code == 803 ? "CUDA_ERROR_SYSTEM_DRIVER_MISMATCH"
                          : NULL;
    return *text ? SUCCESS : INVALID_VALUE;
}

CUresult cuGetErrorString(CUresult code, const char **text) {
    *text = code == 999   ? "unknown error"
            : code == 46  ? "CUDA-capable device(s) is/are busy or unavailable"
            : code == 802 ? "system not yet initialized"
            : code == 803 ? "system has unsupported display driver / cuda driver combination"
                          : NULL;
    return *text ? SUCCESS : INVALID_VALUE;
}

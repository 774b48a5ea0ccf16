/*
 * Stands for the driver's CUDA and NVML libraries in tests on machines without a GPU. It has the functions that `units.py`
 * and `driver_probe.py` call, and computes on the host's memory. To check their signatures against NVIDIA's, compile it with
 * -DNVIDIA_HEADERS and the include directories of the wheels nvidia-cuda-runtime and nvidia-nvml-dev.
 *
 * The file `plan` beside the library says how it behaves: FUNCTION CODE makes a function fail, `FUNCTION hang` waits for
 * another plan, `FUNCTION crash` ends the process, and `corrupt 1` changes data. With `counts-all 1`, NVML counts GPUs that
 * it cannot open. A name that begins with `process:` applies only where the host's /dev is visible.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#ifdef NVIDIA_HEADERS
#define NVML_NO_UNVERSIONED_FUNC_DEFS
#include <cuda.h>
#include <nvml.h>
#undef cuDeviceGetUuid
#else
typedef int CUresult, CUdevice, CUdevice_attribute, nvmlReturn_t, nvmlGpuP2PCapsIndex_t, nvmlGpuP2PStatus_t;
typedef struct { char reserved[64]; } CUipcMemHandle;
typedef struct device *nvmlDevice_t;
typedef unsigned long long CUdeviceptr;
typedef struct { char bytes[16]; } CUuuid;
typedef struct context *CUcontext;
typedef struct module *CUmodule;
typedef struct function *CUfunction;
typedef struct stream *CUstream;
#endif

enum { SUCCESS, INVALID_VALUE, OUT_OF_MEMORY, NOT_INITIALIZED, INVALID_CONTEXT = 201, INVALID_PTX = 218, NOT_FOUND = 500 };

static int initialised, context, module;
static CUcontext current;

static void beside(char *path, const char *name) {
    Dl_info self;
    dladdr((void *)beside, &self);
    strcpy(path, self.dli_fname);
    strcpy(strrchr(path, '/') + 1, name);
}

/* Prints the file `last-words` first. */
static void crash(void) {
    char text[4096];
    beside(text, "last-words");
    FILE *file = fopen(text, "r");
    if (file && fgets(text, sizeof text, file)) fputs(text, stderr);
    _exit(139);
}

enum { HANG = -1 };

static int read_plan(const char *name) {
    char path[4096], what[64], how[64];
    beside(path, "plan");
    FILE *file = fopen(path, "r");
    int code = SUCCESS;
    while (file && fscanf(file, "%63s %63s", what, how) == 2) {
        int skipped = !strncmp(what, "process:", 8) && !access("/dev/host", F_OK) ? 8 : 0;
        if (strcmp(what + skipped, name)) continue;
        if (!strcmp(how, "crash")) crash();
        code = strcmp(how, "hang") ? atoi(how) : HANG;
    }
    if (file) fclose(file);
    return code;
}

static int planned(const char *name) {
    int code;
    while ((code = read_plan(name)) == HANG) usleep(50000);
    return code;
}

/* The first GPU has the minor 1, and the second one 0. A stand-in node that may be opened fails with ENXIO. */
static int can_open(int gpu) {
#ifdef TWO_GPUS
    int node = open(gpu ? "/dev/nvidia0" : "/dev/nvidia1", O_RDWR);
    return node < 0 ? errno == ENXIO : !close(node);
#else
    return gpu == 0;
#endif
}

static int is_visible(int gpu) {
    const char *list = getenv("CUDA_VISIBLE_DEVICES");
    return can_open(gpu) && (!list || !strstr(list, "GPU-") || strstr(list, gpu ? "GPU-0111" : "GPU-0011"));
}

#define BEGIN(ready) do { int code = planned(__func__); if (code) return code; if (!(ready)) return NOT_INITIALIZED; } while (0)

CUresult cuInit(unsigned int flags) { BEGIN(1); initialised = 1; return flags ? INVALID_VALUE : SUCCESS; }
CUresult cuDriverGetVersion(int *version) { BEGIN(1); *version = 13000; return SUCCESS; }
CUresult cuDeviceGetCount(int *count) { BEGIN(initialised); *count = is_visible(0) + is_visible(1); return SUCCESS; }
CUresult cuDeviceGet(CUdevice *device, int ordinal) { BEGIN(initialised); *device = ordinal; return ordinal < is_visible(0) + is_visible(1) ? SUCCESS : 101; }

CUresult cuDeviceGetUuid(CUuuid *uuid, CUdevice device) {
    BEGIN(initialised && device < 2);
    for (int i = 0; i < 16; i++) uuid->bytes[i] = (char)(i * 17);
    uuid->bytes[0] = device || !is_visible(0);
    return SUCCESS;
}

CUresult cuDevicePrimaryCtxRetain(CUcontext *result, CUdevice device) {
    BEGIN(initialised && device < 2);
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

CUresult cuCtxSynchronize(void) { BEGIN(current); return SUCCESS; }

CUresult cuMemcpyDtoD_v2(CUdeviceptr to, CUdeviceptr from, size_t bytes) {
    BEGIN(current);
    memcpy((void *)(uintptr_t)to, (void *)(uintptr_t)from, bytes - 64 * planned("short-copy"));
    return SUCCESS;
}

CUresult cuMemHostAlloc(void **pointer, size_t bytes, unsigned int flags) {
    BEGIN(current);
    *pointer = malloc(bytes);
    return flags ? INVALID_VALUE : SUCCESS;
}

CUresult cuMemAllocManaged(CUdeviceptr *pointer, size_t bytes, unsigned int flags) {
    BEGIN(current);
    return flags == 1 ? cuMemAlloc_v2(pointer, bytes) : INVALID_VALUE;
}

CUresult cuDeviceGetAttribute(int *value, CUdevice_attribute attribute, CUdevice device) {
    BEGIN(initialised);
    *value = !planned("no-ipc");
    return attribute == 125 ? SUCCESS : INVALID_VALUE;
}

/* A copy in /dev/shm stands for shared memory. The fields fill the handle, so a handle that is cut short fails. */
typedef union { CUipcMemHandle handle; struct { char path[48]; int64_t pid, bytes; }; } shared_memory;

CUresult cuIpcGetMemHandle(CUipcMemHandle *handle, CUdeviceptr pointer) {
    BEGIN(current);
    void *memory = (void *)(uintptr_t)pointer;
    shared_memory shared = {.path = "/dev/shm/cuda-XXXXXX", .pid = getpid(), .bytes = malloc_usable_size(memory)};
    int file = mkstemp(shared.path);
    *handle = shared.handle;
    return write(file, memory, shared.bytes) == shared.bytes && !close(file) ? SUCCESS : 304;
}

CUresult cuIpcOpenMemHandle_v2(CUdeviceptr *pointer, CUipcMemHandle handle, unsigned int flags) {
    shared_memory shared = {handle};
    int file = open(shared.path, O_RDONLY);
    unlink(shared.path);
    BEGIN(current);
    if (shared.pid == getpid()) return INVALID_CONTEXT;
    if (flags != 1 || cuMemAlloc_v2(pointer, shared.bytes)) return INVALID_VALUE;
    return read(file, (void *)(uintptr_t)*pointer, shared.bytes) == shared.bytes && !close(file) ? SUCCESS : 304;
}

CUresult cuIpcCloseMemHandle(CUdeviceptr pointer) { BEGIN(current); return cuMemFree_v2(pointer); }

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
            : code == 2   ? "CUDA_ERROR_OUT_OF_MEMORY"
            : code == 304 ? "CUDA_ERROR_OPERATING_SYSTEM"
            : code == 801 ? "CUDA_ERROR_NOT_SUPPORTED"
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

enum { INVALID_ARGUMENT = 2, NO_PERMISSION = 4 };

static int has_nvml;
#define HANDLE ((nvmlDevice_t)&has_nvml)

nvmlReturn_t nvmlInit_v2(void) { BEGIN(1); has_nvml = 1; return SUCCESS; }

nvmlReturn_t nvmlDeviceGetCount_v2(unsigned int *count) {
    BEGIN(has_nvml);
    *count = planned("counts-all") ? 2 : can_open(0) + can_open(1);
    return SUCCESS;
}

nvmlReturn_t nvmlDeviceGetHandleByIndex(unsigned int index, nvmlDevice_t *device) {
    BEGIN(has_nvml);
    if (planned("counts-all") && !can_open(index)) return NO_PERMISSION;
    *device = HANDLE;
    return SUCCESS;
}

nvmlReturn_t nvmlDeviceGetCudaComputeCapability(nvmlDevice_t device, int *major, int *minor) {
    BEGIN(has_nvml);
    *major = 8, *minor = 0;
    return device == HANDLE ? SUCCESS : INVALID_ARGUMENT;
}

nvmlReturn_t nvmlDeviceGetP2PStatus(nvmlDevice_t one, nvmlDevice_t other, nvmlGpuP2PCapsIndex_t index, nvmlGpuP2PStatus_t *status) {
    BEGIN(has_nvml);
    *status = 0;
    return one == HANDLE && other == HANDLE && index < 2 ? SUCCESS : INVALID_ARGUMENT;
}

const char *nvmlErrorString(nvmlReturn_t code) {
    return (int)code == NO_PERMISSION ? "Insufficient Permissions" : "Unknown Error";
}

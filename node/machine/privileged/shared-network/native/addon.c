// owner.c for the node, because Node has neither netlink nor these socket options. `Addon` in ../build.ts has the types.
#include "owner.h"
#include <errno.h>
#include <stddef.h>

// Node-API's binary interface is stable. Declaring it here saves providers from needing Node's headers.
typedef void *Handle;
int napi_get_cb_info(Handle env, Handle info, size_t *count, Handle *arguments, Handle *self, void **data);
int napi_get_value_uint32(Handle env, Handle value, uint32_t *result);
int napi_create_int32(Handle env, int32_t value, Handle *result);
int napi_create_function(Handle env, const char *name, size_t size, Handle (*call)(Handle, Handle), void *data, Handle *result);
int napi_set_named_property(Handle env, Handle object, const char *name, Handle value);

#define MAX_ARGUMENTS 6

static int js_find_listener(const uint32_t *a) { return find_listener((Users){a[0], a[1]}, (Endpoint){a[2], a[3]}); }
static int js_is_own(const uint32_t *a) { return is_own_connection((Users){a[0], a[1]}, a[2], a[3]); }
static int js_take_error(const uint32_t *a) { return socket_option(a[0], SOL_SOCKET, SO_ERROR); }

static int js_register(const uint32_t *a) {
  return register_connection((Users){a[0], a[1]}, a[2], a[3], (Endpoint){a[4], a[5]});
}

static int js_reset_on_close(const uint32_t *a) {
  reset_on_close(a[0], a[1]);
  return 0;
}

static struct Function { const char *name; int (*run)(const uint32_t *); } functions[] = {
  {"findListener", js_find_listener}, {"registerConnection", js_register}, {"isOwnConnection", js_is_own},
  {"resetOnClose", js_reset_on_close}, {"takeError", js_take_error}};

static Handle call(Handle env, Handle info) {
  Handle arguments[MAX_ARGUMENTS], result = NULL;
  uint32_t numbers[MAX_ARGUMENTS] = {0};
  void *function;
  if (napi_get_cb_info(env, info, &(size_t){MAX_ARGUMENTS}, arguments, NULL, &function) != 0) return NULL;
  for (int i = 0; i < MAX_ARGUMENTS; i++) napi_get_value_uint32(env, arguments[i], &numbers[i]);
  int value = ((struct Function *)function)->run(numbers);
  napi_create_int32(env, value < 0 ? -errno : value, &result);
  return result;
}

__attribute__((visibility("default"))) Handle napi_register_module_v1(Handle env, Handle exports) {
  for (size_t i = 0; i < sizeof functions / sizeof *functions; i++) {
    Handle function;
    if (napi_create_function(env, functions[i].name, SIZE_MAX, call, &functions[i], &function) == 0)
      napi_set_named_property(env, exports, functions[i].name, function);
  }
  return exports;
}

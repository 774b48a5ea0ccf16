// Gives a CPU build of torch the device `cuda`. Its memory is host memory, and its kernels are the CPU's. Values are computed
// at once; only time is simulated: a stream is busy for as long as `mock_launch` says, and whoever synchronizes waits for it.
#include <ATen/core/dispatch/Dispatcher.h>
#include <ATen/core/Tensor.h>
#include <ATen/detail/CUDAHooksInterface.h>
#include <ATen/CPUGeneratorImpl.h>
#include <c10/core/CPUAllocator.h>
#include <c10/core/impl/DeviceGuardImplInterface.h>
#include <torch/library.h>
#include <chrono>
#include <deque>
#include <map>
#include <set>
#include <thread>

using namespace c10;

namespace {
constexpr int MAX_DEVICES = 8;
// CUDA blocks a launch while about this many are pending.
constexpr size_t QUEUE_DEPTH = 1024;

std::atomic<int64_t> allocated{0}, peak{0}, launches{0}, synchronizations{0}, used_devices{0}, next_stream{1};
thread_local DeviceIndex current = 0;
thread_local StreamId streams[MAX_DEVICES] = {};
thread_local int64_t thread_synchronizations = 0, thread_launches = 0;
std::mutex timeline;
// When the pending work of each stream ends.
std::map<std::pair<int, StreamId>, std::deque<double>> pending;

// Read at each call, because a forked rank sets the variable after torch was imported.
int device_count() {
  const char* count = std::getenv("MOCK_CUDA_DEVICES");
  return count ? std::clamp(std::atoi(count), 0, MAX_DEVICES) : 1;
}

double now() { return std::chrono::duration<double>(std::chrono::steady_clock::now().time_since_epoch()).count(); }
void sleep_until(double at) { std::this_thread::sleep_for(std::chrono::duration<double>(at - now())); }
Device indexed(Device device) { return Device(kCUDA, device.has_index() ? device.index() : current); }
Stream stream_of(Device device) { return Stream(Stream::UNSAFE, indexed(device), streams[indexed(device).index()]); }

// Adds work that starts no earlier than `after`, and returns when it ends.
double enqueue(Stream stream, double seconds, double after = 0) {
  std::unique_lock lock(timeline);
  auto& ends = pending[{stream.device_index(), stream.id()}];
  while (!ends.empty() && ends.front() <= now()) ends.pop_front();
  double end = std::max({now(), after, ends.empty() ? 0 : ends.back()}) + seconds;
  if (seconds > 0 || after > now()) ends.push_back(end);
  double room = ends.size() > QUEUE_DEPTH && seconds > 0 ? ends[ends.size() - QUEUE_DEPTH - 1] : 0;
  lock.unlock();
  sleep_until(room);
  return end;
}

void synchronize(Stream stream) {
  synchronizations++, thread_synchronizations++;
  sleep_until(enqueue(stream, 0));
}

// The same bytes under another device's name. The new storage keeps the old one alive.
Storage relabel(const Storage& storage, Device device) {
  TORCH_CHECK(!device.is_cuda() || device.index() < device_count(), "CUDA error: invalid device ordinal");
  struct Owner { Storage storage; int64_t bytes; };
  auto* owner = new Owner{storage, device.is_cuda() ? int64_t(storage.nbytes()) : 0};
  peak = std::max(peak.load(), allocated += owner->bytes);
  if (device.is_cuda()) used_devices |= 1 << device.index();
  DeleterFnPtr release = [](void* it) { allocated -= static_cast<Owner*>(it)->bytes, delete static_cast<Owner*>(it); };
  DataPtr data(const_cast<void*>(storage.data()), owner, release, device);
  return Storage({}, storage.nbytes(), std::move(data), GetAllocator(device.type()), true);
}

void describe(const at::Tensor& to, const at::Tensor& like) {
  to.unsafeGetTensorImpl()->set_sizes_and_strides(like.sizes(), like.strides(), like.storage_offset());
}

at::Tensor tensor_on(Storage storage, const at::Tensor& like) {
  DispatchKeySet keys(storage.device().is_cuda() ? DispatchKey::CUDA : DispatchKey::CPU);
  auto made = at::detail::make_tensor<TensorImpl>(std::move(storage), keys, like.dtype());
  describe(made, like);
  made._set_conj(like.is_conj()), made._set_neg(like.is_neg());
  return made;
}

// One call of an operator. `down` turns its arguments into CPU tensors, and `up` its results into CUDA tensors.
struct Call {
  std::vector<std::pair<Storage, Storage>> storages;
  std::vector<std::pair<at::Tensor, at::Tensor>> tensors;
  std::optional<Device> device;
  std::set<std::string> seen;

  Storage down(const Storage& storage) {
    for (auto& [own, alias] : storages) if (own.is_alias_of(storage)) return alias;
    return storages.emplace_back(storage, relabel(storage, kCPU)).second;
  }
  Storage up(const Storage& storage) {
    for (auto& [own, alias] : storages) if (alias.is_alias_of(storage)) return own;
    return storages.emplace_back(relabel(storage, *device), storage).first;
  }
  IValue down(const IValue& value, bool may_be_cpu, bool is_written) {
    if (value.isDevice() && value.toDevice().is_cuda()) return device = indexed(value.toDevice()), Device(kCPU);
    if (value.isStorage() && value.toStorage().device().is_cuda()) return down(value.toStorage());
    if (value.isList()) return each(value, [&](const IValue& it) { return down(it, may_be_cpu, is_written); });
    if (!value.isTensor() || !value.toTensor().defined()) return value;
    const auto& tensor = value.toTensor();
    if (tensor.is_cuda() || !(may_be_cpu || (tensor.dim() == 0 && !is_written))) seen.insert(tensor.device().str());
    if (!tensor.is_cuda()) return value;
    device = tensor.device();
    for (auto& [own, alias] : tensors) if (own.is_same(tensor)) return alias;
    return tensors.emplace_back(tensor, tensor_on(down(tensor.storage()), tensor)).second;
  }
  IValue up(const IValue& value) {
    if (value.isList()) return each(value, [&](const IValue& it) { return up(it); });
    if (!value.isTensor() || !value.toTensor().defined()) return value;
    for (auto& [own, alias] : tensors) if (alias.is_same(value.toTensor())) return own;
    return tensor_on(up(value.toTensor().storage()), value.toTensor());
  }
  // `resize_`, `set_` and `out=` change their arguments.
  void write_back() {
    for (auto& [own, alias] : storages) {
      if (own.data() == alias.data()) continue;
      Storage moved({}, alias.nbytes(), alias.set_data_ptr(DataPtr(const_cast<void*>(alias.data()), kCPU)), nullptr, false);
      own.set_data_ptr_noswap(relabel(moved, own.device()).set_data_ptr(DataPtr(nullptr, own.device())));
      own.set_nbytes(alias.nbytes());
    }
    for (auto& [own, alias] : tensors) {
      if (auto storage = up(alias.storage()); !storage.is_alias_of(own.storage()))
        own.unsafeGetTensorImpl()->set_storage_keep_dtype(storage);
      if (own.sizes() != alias.sizes() || own.strides() != alias.strides() || own.storage_offset() != alias.storage_offset())
        describe(own, alias);
    }
  }
  template <class Change> static IValue each(const IValue& list, Change change) {
    impl::GenericList changed(list.toList().elementType());
    for (const auto& it : list.toListRef()) changed.push_back(change(it));
    return changed;
  }
};

const std::set<std::string> SYNCHRONIZING = {"aten::_local_scalar_dense", "aten::nonzero", "aten::equal", "aten::masked_select", "aten::_unique2"};
const std::set<std::string> FREE = {"aten::empty", "aten::empty_strided", "aten::resize_", "aten::set_"};

void run_on_cpu(const OperatorHandle& op, torch::jit::Stack* stack) {
  const auto& schema = op.schema();
  const auto& name = schema.name();
  if (name == "aten::record_stream") return torch::jit::drop(*stack, 2);
  size_t first = stack->size() - schema.arguments().size();
  bool is_copy = name == "aten::copy_";
  IValue target = is_copy ? (*stack)[first] : IValue();
  bool crosses = is_copy && target.toTensor().is_cuda() != (*stack)[first + 1].toTensor().is_cuda();
  bool blocks = (crosses && target.toTensor().numel() && !(*stack)[first + 2].toBool()) || SYNCHRONIZING.count(name);
  Call call;
  for (size_t at = 0; at < schema.arguments().size(); at++) {
    const auto& argument = schema.arguments()[at];
    bool is_index = argument.name() == "indices" && argument.type()->kind() == TypeKind::ListType;
    bool is_written = argument.alias_info() && argument.alias_info()->isWrite();
    (*stack)[first + at] = call.down((*stack)[first + at], is_index, is_written);
  }
  TORCH_CHECK(is_copy || call.seen.size() < 2, "Expected all tensors to be on the same device, but found at least two devices, ",
              *call.seen.begin(), " and ", *call.seen.rbegin(), "! (in ", name, ")");
  bool is_view = !schema.returns().empty() && schema.returns()[0].alias_info() && !schema.returns()[0].alias_info()->isWrite();
  if (!is_view && !FREE.count(name)) launches++, thread_launches++;
  if (blocks) synchronize(stream_of(*call.device));
  {
    impl::ExcludeDispatchKeyGuard plain(autograd_dispatch_keyset_with_ADInplaceOrView | autocast_dispatch_keyset);
    op.redispatchBoxed(DispatchKeySet(DispatchKey::CPU), stack);
  }
  call.write_back();
  for (size_t at = first; at < stack->size(); at++) (*stack)[at] = is_copy ? target : call.up((*stack)[at]);
}

struct Guard final : impl::DeviceGuardImplInterface {
  DeviceType type() const override { return kCUDA; }
  Device getDevice() const override { return Device(kCUDA, current); }
  void setDevice(Device device) const override {
    TORCH_CHECK(device.index() < device_count(), "CUDA error: invalid device ordinal");
    current = indexed(device).index();
  }
  void uncheckedSetDevice(Device device) const noexcept override { current = indexed(device).index(); }
  Device exchangeDevice(Device device) const override { auto old = getDevice(); return setDevice(device), old; }
  DeviceIndex deviceCount() const noexcept override { return device_count(); }
  Stream getStream(Device device) const override { return stream_of(device); }
  Stream getDefaultStream(Device device) const override { return Stream(Stream::DEFAULT, indexed(device)); }
  Stream getNewStream(Device device, int) const override { return Stream(Stream::UNSAFE, indexed(device), next_stream++); }
  Stream getStreamFromGlobalPool(Device device, bool) const override { return getNewStream(device, 0); }
  Stream exchangeStream(Stream stream) const override {
    auto old = stream_of(stream.device());
    return streams[stream.device_index()] = stream.id(), old;
  }
  bool queryStream(const Stream& stream) const override { return enqueue(stream, 0) <= now(); }
  void synchronizeStream(const Stream& stream) const override { synchronize(stream); }
  void synchronizeDevice(DeviceIndex index) const override {
    for (StreamId id = 1; id < next_stream; id++) sleep_until(enqueue(Stream(Stream::UNSAFE, Device(kCUDA, index), id), 0));
    synchronize(getDefaultStream(Device(kCUDA, index)));
  }
  // An event is the time at which its stream reaches it.
  static double at(void* event) { return event ? *static_cast<double*>(event) : 0; }
  void record(void** event, const Stream& stream, DeviceIndex, EventFlag) const override {
    if (!*event) *event = new double;
    *static_cast<double*>(*event) = enqueue(stream, 0);
  }
  void destroyEvent(void* event, DeviceIndex) const noexcept override { delete static_cast<double*>(event); }
  void block(void* event, const Stream& stream) const override { enqueue(stream, 0, at(event)); }
  bool queryEvent(void* event) const override { return at(event) <= now(); }
  void synchronizeEvent(void* event) const override { sleep_until(at(event)); }
  double elapsedTime(void* from, void* to, DeviceIndex) const override { return (at(to) - at(from)) * 1000; }
};

struct Memory final : Allocator {
  DataPtr allocate(size_t bytes) override {
    return relabel(Storage({}, bytes, GetCPUAllocator(), false), indexed(kCUDA)).set_data_ptr(DataPtr(nullptr, kCUDA));
  }
  void copy_data(void* to, const void* from, size_t bytes) const override { default_copy_data(to, from, bytes); }
} memory;

struct CUDAHooks final : at::CUDAHooksInterface {
  CUDAHooks(at::CUDAHooksArgs) {}
  void init() const override {}
  bool isBuilt() const override { return true; }
  bool isAvailable() const override { return true; }
  bool hasCUDA() const override { return true; }
  bool hasPrimaryContext(DeviceIndex index) const override { return used_devices >> index & 1; }
  DeviceIndex deviceCount() const override { return device_count(); }
  int getNumGPUs() const override { return device_count(); }
  DeviceIndex current_device() const override { return current; }
  DeviceIndex getCurrentDevice() const override { return current; }
  Device getDeviceFromPtr(void*) const override { return indexed(kCUDA); }
  bool isPinnedPtr(const void*) const override { return true; }
  Allocator* getPinnedMemoryAllocator() const override { return GetCPUAllocator(); }
  Allocator* getCUDADeviceAllocator() const override { return &memory; }
  double batchnormMinEpsilonCuDNN() const override { return 0; }
  const at::Generator& getDefaultGenerator(DeviceIndex) const override { return at::detail::getDefaultCPUGenerator(); }
};
}  // namespace

namespace at { REGISTER_CUDA_HOOKS(CUDAHooks) }
C10_REGISTER_GUARD_IMPL(CUDA, Guard);

TORCH_LIBRARY_IMPL(aten, CUDA, library) {
  SetAllocator(kCUDA, &memory);
  // These have one implementation for all devices, which would call the missing CUDA code.
  const std::set<std::string> generic = {"aten::copy_", "aten::convolution", "aten::convolution_backward", "aten::record_stream"};
  for (const auto& name : Dispatcher::singleton().getAllOpNames()) {
    auto op = Dispatcher::singleton().findOp(name);
    if (name.getNamespace() != "aten" || !op->hasSchema() || op->hasKernelForDispatchKey(DispatchKey::CUDA)) continue;
    if (op->hasKernelForDispatchKey(DispatchKey::CPU) || (generic.count(name.name) && name.overload_name.empty()))
      library.impl(toString(name).c_str(), torch::CppFunction::makeFromBoxedFunction<&run_on_cpu>());
  }
}

extern "C" {
int mock_device_count() { return device_count(); }
void mock_launch(double seconds, int count) { while (count--) enqueue(stream_of(kCUDA), seconds); }
void mock_reset_peak() { peak = allocated.load(); }
void mock_counters(int64_t* out) {
  for (int64_t each : {allocated.load(), peak.load(), launches.load(), synchronizations.load(), thread_launches,
                       thread_synchronizations, used_devices.load()}) *out++ = each;
}
}

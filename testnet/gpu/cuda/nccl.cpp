// The backend `nccl` for the mock device. Gloo moves the bytes; like NCCL, it takes only dense CUDA tensors.
#include <pybind11/pybind11.h>
#include <torch/csrc/distributed/c10d/Backend.hpp>

PYBIND11_DECLARE_HOLDER_TYPE(T, c10::intrusive_ptr<T>, true)

using namespace c10d;
using Tensors = std::vector<at::Tensor>;
using Pending = c10::intrusive_ptr<Work>;

struct Done final : Work {
  Tensors tensors;
  explicit Done(Tensors given) : tensors(std::move(given)) { finish(); }
  Tensors result() override { return tensors; }
  c10::intrusive_ptr<c10::ivalue::Future> getFuture() override {
    auto future = c10::make_intrusive<c10::ivalue::Future>(c10::ListType::ofTensors());
    future->markCompleted(tensors);
    return future;
  }
};

struct Nccl final : Backend {
  c10::intrusive_ptr<Backend> gloo;
  explicit Nccl(c10::intrusive_ptr<Backend> given) : Backend(given->getRank(), given->getSize()), gloo(given) {}

  static at::Tensor host(const at::Tensor& tensor) {
    TORCH_CHECK_VALUE(tensor.is_cuda() && !tensor.is_sparse(), "Tensors must be CUDA and dense");
    TORCH_CHECK_VALUE(tensor.is_non_overlapping_and_dense(), "Tensors must be contiguous");
    return at::from_blob(tensor.data_ptr(), tensor.sizes(), tensor.strides(), tensor.options().device(at::kCPU));
  }
  static Tensors host(const Tensors& tensors) { return c10::fmap(tensors, [](const at::Tensor& each) { return host(each); }); }
  static std::vector<Tensors> host(const std::vector<Tensors>& lists) { return c10::fmap(lists, [](const Tensors& each) { return host(each); }); }
  static Pending done(const Pending& work, Tensors result = {}) { return work->wait(), c10::make_intrusive<Done>(result); }

  const std::string getBackendName() const override { return "nccl"; }
  void setSequenceNumberForGroup() override {}
  uint64_t getSequenceNumberForGroup() override { return 0; }
  Pending barrier(const BarrierOptions&) override { return done(gloo->barrier()); }
#define IN_PLACE(name, Options) \
  Pending name(Tensors& all, const Options& options) override { auto own = host(all); return done(gloo->name(own, options), all); }
#define FROM_TO(name, To, From, Options) \
  Pending name(To& to, From& from, const Options& options) override { auto a = host(to); auto b = host(from); return done(gloo->name(a, b, options)); }
  IN_PLACE(broadcast, BroadcastOptions)
  IN_PLACE(allreduce, AllreduceOptions)
  IN_PLACE(reduce, ReduceOptions)
  FROM_TO(allgather, std::vector<Tensors>, Tensors, AllgatherOptions)
  FROM_TO(gather, std::vector<Tensors>, Tensors, GatherOptions)
  FROM_TO(scatter, Tensors, std::vector<Tensors>, ScatterOptions)
  FROM_TO(reduce_scatter, Tensors, std::vector<Tensors>, ReduceScatterOptions)
  FROM_TO(_allgather_base, at::Tensor, at::Tensor, AllgatherOptions)
  FROM_TO(_reduce_scatter_base, at::Tensor, at::Tensor, ReduceScatterOptions)
};

PYBIND11_MODULE(_nccl, module) {
  module.def("wrap", [](c10::intrusive_ptr<Backend> gloo) -> c10::intrusive_ptr<Backend> { return c10::make_intrusive<Nccl>(gloo); });
}

// Calls methods of other services. Every service has a `proxy`:
//
//   Value info = co_await proxy["system"]["get_system_info"]();
//   co_await proxy["prices"]["set"]("item"_a = "tea", "price"_a = 3);         // arguments by name
//   co_await proxy["system"].on("coordinator")["ping"]();                     // on another node
//   co_await proxy["prices"]["get"].timeout(2_s)("item"_a = "tea");
//   auto result = co_await proxy["prices"]["list"]().outcome();               // std::expected<Value, Error>
//
// The steps have types of their own: `proxy` is a SimpleLocalProxy, `proxy["system"]` a ServiceMethodProxy,
// `proxy["system"]["ping"]` a MethodCaller, and `proxy["system"]["ping"]()` a Call, which starts when it is
// awaited. A call to a service on this node uses no socket and no JSON, and copies no arguments.
//
// A MethodCaller also has `.handle()`, for a method that is called often, and `.stream(...)`, which reads a
// stream item by item. `.all()` calls many nodes (broadcast.hpp). For calls with C++ types see contract.hpp.
//
// Errors: a failed call throws Error. With `outcome()` nothing is thrown.
// Threads: the loop on which the service's code runs; not inside `run_blocking`.
#pragma once

#include <concepts>
#include <coroutine>
#include <expected>
#include <string>
#include <string_view>
#include <utility>

#include <p2p/broadcast.hpp>
#include <p2p/convert.hpp>
#include <p2p/detail/runtime.hpp>
#include <p2p/duration.hpp>
#include <p2p/stream_reader.hpp>

namespace p2p {

class BaseService;

/// One argument by name: `"limit"_a = 3`.
struct Named {
  std::string_view name;
  Value value;
};
struct ArgumentName {
  std::string_view name;
  template <class T>
  Named operator=(T&& value) const {  // NOLINT(misc-unconventional-assign-operator)
    if constexpr (std::convertible_to<T, Value>)
      return {name, Value(std::forward<T>(value))};
    else
      return {name, to_value(std::forward<T>(value))};
  }
};
inline namespace literals {
constexpr ArgumentName operator""_a(const char* name, std::size_t size) { return {{name, size}}; }
}  // namespace literals

namespace detail {

/// The names that a call needs, copied, because the call may outlive the strings it was made from.
struct CallNames {
  Name service, method;
  std::string selector;
};

/// What all calls with a Value as result have in common.
class P2P_API [[nodiscard("a Call does nothing until it is co_await'ed")]] AwaitedCall {
 public:
  AwaitedCall(const AwaitedCall&) = delete;
  AwaitedCall& operator=(const AwaitedCall&) = delete;
  ~AwaitedCall() {
    if (pending_.record != nullptr) runtime_.drop_call(pending_);
  }

  [[nodiscard]] bool await_ready() const noexcept { return false; }
  template <class P>
  std::coroutine_handle<> await_suspend(std::coroutine_handle<P> awaiter) {
    return runtime_.start_call(pending_, awaiter.promise().context, awaiter);
  }
  Value await_resume() {
    runtime_.finish_call(pending_);
    if (pending_.error) throw_error(pending_);
    return std::move(pending_.result);
  }

  class Outcome {
   public:
    explicit Outcome(AwaitedCall& call) : call_(call) {}
    [[nodiscard]] bool await_ready() const noexcept { return false; }
    template <class P>
    std::coroutine_handle<> await_suspend(std::coroutine_handle<P> awaiter) {
      return call_.await_suspend(awaiter);
    }
    std::expected<Value, Error> await_resume();

   private:
    AwaitedCall& call_;
  };
  /// `auto result = co_await proxy["a"]["b"]().outcome();` Returns the error instead of throwing it.
  [[nodiscard]] Outcome outcome() { return Outcome(*this); }
  /// Once the call has ended: whether its result means failure, by the method's option `failed_if`.
  [[nodiscard]] bool reported_failure() const noexcept { return pending_.reported_failure; }

 protected:
  AwaitedCall(BaseService& caller, const CallNames& names, Value&& arguments, CallOptions options);

  Runtime& runtime_;
  PendingCall pending_;
};

}  // namespace detail

/// A call of a method, started by co_await.
class P2P_API [[nodiscard("a Call does nothing until it is co_await'ed")]] Call : private detail::CallNames,
                                                                                  public detail::AwaitedCall {
 public:
  Call(BaseService& caller, detail::CallNames&& names, Value&& arguments, detail::CallOptions options)
      : CallNames(std::move(names)),
        AwaitedCall(caller, static_cast<CallNames&>(*this), std::move(arguments), options) {}
};

/// A call through a MethodHandle. The handle must stay at its address until the call has ended.
class P2P_API [[nodiscard("a Call does nothing until it is co_await'ed")]] HandleCall
    : public detail::AwaitedCall {
 public:
  HandleCall(BaseService& caller, const detail::CallNames& names, detail::Resolved& resolved,
             Value&& arguments, detail::CallOptions options)
      : AwaitedCall(caller, names, std::move(arguments), options) {
    pending_.resolved = &resolved;
  }
};

/// The result of MethodCaller::explain().
class P2P_API [[nodiscard("explain() does nothing until it is co_await'ed")]] ExplainCall
    : private detail::CallNames,
      public detail::AwaitedCall {
 public:
  ExplainCall(BaseService& caller, detail::CallNames&& names);
};

/// The result of MethodCaller::stream(): a StreamReader whose items are Values.
class P2P_API StreamCall : private detail::CallNames, public StreamReader<Value> {
 public:
  StreamCall(BaseService& caller, detail::CallNames&& names, Value&& arguments, detail::CallOptions options)
      : CallNames(std::move(names)),
        StreamReader<Value>(caller, service.view(), method.view(), selector, std::move(arguments), options) {}
};

namespace detail {
template <class... N>
Value object_of(N&... arguments) {
  Value object;
  (object.set(arguments.name, std::move(arguments.value)), ...);
  return object;
}
}  // namespace detail

/// A method that is called often. It keeps the result of the lookup by name until the set of services
/// changes.
///
///   MethodHandle ping = proxy["system"]["ping"].handle();   co_await ping();
class P2P_API MethodHandle {
 public:
  MethodHandle(BaseService& caller, detail::CallNames&& names, detail::CallOptions options)
      : caller_(&caller), names_(std::move(names)), options_(options) {}

  template <class... N>
    requires(std::same_as<N, Named> && ...)
  HandleCall operator()(N... arguments) const {
    return HandleCall(*caller_, names_, resolved_, detail::object_of(arguments...), options_);
  }
  /// All arguments as one object.
  HandleCall operator()(Value arguments) const {
    return HandleCall(*caller_, names_, resolved_, std::move(arguments), options_);
  }

 private:
  BaseService* caller_;
  detail::CallNames names_;
  detail::CallOptions options_;
  mutable detail::Resolved resolved_;
};

template <class Items>
class Mapping;  // map.hpp

/// `proxy["service"]["method"]`: call it with arguments to get a Call.
class P2P_API MethodCaller {
 public:
  MethodCaller(BaseService& caller, const detail::Name& service, std::string_view method,
               std::string&& selector, detail::CallOptions options)
      : caller_(&caller), names_{service, method, std::move(selector)}, options_(options) {}

  /// Limits the whole call. If the call that is running has an earlier deadline, that one applies.
  [[nodiscard]] MethodCaller timeout(Duration limit) && {
    options_.timeout_ns = limit.ns;
    return std::move(*this);
  }
  /// Allows a retry when a connection breaks; the method may then run twice.
  [[nodiscard]] MethodCaller idempotent() && {
    options_.idempotent = true;
    return std::move(*this);
  }

  template <class... N>
    requires(std::same_as<N, Named> && ...)
  Call operator()(N... arguments) && {
    return Call(*caller_, std::move(names_), detail::object_of(arguments...), options_);
  }
  template <class... N>
    requires(std::same_as<N, Named> && ...)
  Call operator()(N... arguments) const& {  // for a MethodCaller that is stored and called again
    return Call(*caller_, detail::CallNames(names_), detail::object_of(arguments...), options_);
  }
  /// All arguments as one object.
  Call operator()(Value arguments) const {
    return Call(*caller_, detail::CallNames(names_), std::move(arguments), options_);
  }

  /// Returns which node would get the call, and why the other nodes would not, without calling the method:
  /// an object with `chosen`, `candidates` and `excluded`.
  [[nodiscard]] ExplainCall explain() const { return ExplainCall(*caller_, detail::CallNames(names_)); }

  /// For a method that is called often; store the handle.
  [[nodiscard]] MethodHandle handle() const { return {*caller_, detail::CallNames(names_), options_}; }

  /// Reads the result of a method with `stream = true` item by item (stream_reader.hpp).
  template <class... N>
    requires(std::same_as<N, Named> && ...)
  [[nodiscard]] StreamCall stream(N... arguments) const {
    return StreamCall(*caller_, detail::CallNames(names_), detail::object_of(arguments...), options_);
  }
  [[nodiscard]] StreamCall stream(Value arguments) const {
    return StreamCall(*caller_, detail::CallNames(names_), std::move(arguments), options_);
  }

  /// Shares work items out over the nodes that offer the method. Include <p2p/map.hpp>, which describes it.
  template <class Items>
  [[nodiscard]] Mapping<Items> map(Items items) const {
    return Mapping<Items>(*caller_, detail::CallNames(names_), std::move(items), options_);
  }

 private:
  BaseService* caller_;
  detail::CallNames names_;
  detail::CallOptions options_;
};

/// `proxy["service"]`: a service, on this node if possible.
class P2P_API ServiceMethodProxy {
 public:
  ServiceMethodProxy(BaseService& caller, std::string_view service, bool as_service)
      : caller_(&caller), service_(service), as_service_(as_service) {}

  /// The same service on a node that matches `selector`: a node id, `coordinator`, `worker`, `role:...`,
  /// `tag:k=v`, or `local`. If several match, one of them runs the call.
  [[nodiscard]] ServiceMethodProxy on(std::string_view selector) const {
    ServiceMethodProxy there = *this;
    there.selector_ = selector;
    return there;
  }
  /// The same service on all nodes that run it (broadcast.hpp). After `on`, a node must match that selector too.
  [[nodiscard]] ServiceBroadcast all() const {
    ServiceBroadcast nodes(*caller_, service_, {}, options());
    if (!selector_.empty()) nodes.wishes_.set("within", selector_);
    return nodes;
  }
  /// The same on all nodes that match `selector`. The call fails with invalid_params if it is empty.
  [[nodiscard]] ServiceBroadcast all(std::string_view selector) const {
    ServiceBroadcast nodes = all();
    nodes.wishes_.set("select",
                      selector.empty() ? Value{{"nodes", selector}} : detail::selection({}, selector));
    return nodes;
  }
  [[nodiscard]] MethodCaller operator[](std::string_view method) const& {
    return {*caller_, service_, method, std::string(selector_), options()};
  }
  [[nodiscard]] MethodCaller operator[](std::string_view method) && {
    return {*caller_, service_, method, std::move(selector_), options()};
  }

 private:
  [[nodiscard]] detail::CallOptions options() const noexcept {
    detail::CallOptions options;
    options.as_service = as_service_;
    return options;
  }

  BaseService* caller_;
  detail::Name service_;
  std::string selector_;
  bool as_service_;
};

/// `BaseService::proxy`: access to all services.
class P2P_API SimpleLocalProxy {
 public:
  explicit SimpleLocalProxy(BaseService& caller, bool as_service = false)
      : caller_(&caller), as_service_(as_service) {}

  [[nodiscard]] ServiceMethodProxy operator[](std::string_view service) const {
    return {*caller_, service, as_service_};
  }

  /// Calls made through the returned proxy carry the identity of this service instead of the caller's.
  [[nodiscard]] SimpleLocalProxy as_service() const { return SimpleLocalProxy(*caller_, true); }

  /// Calls with C++ types (contract.hpp): `auto system = proxy.contract<System>();` `selector` as in `on`.
  template <class C>
  [[nodiscard]] C contract(std::string_view selector = {}) const {
    C typed;
    typed.bind(*caller_, C::SERVICE_NAME, selector);
    return typed;
  }

 private:
  BaseService* caller_;
  bool as_service_;
};

}  // namespace p2p

// The header that a service includes: BaseService, SERVICE_METHOD and all they need.
//
//   #include <p2p/service.hpp>
//   using namespace p2p;
//
//   class Run : public BaseService {
//    public:
//     static constexpr auto SERVICE_NAME = "hello";              // default: the name of the folder
//     SERVICE_METHOD(greet, (name = "world"), description = "Greets", public = true);
//     Task<std::string> greet(std::string name) { co_return "hello " + name; }
//   };
//   EXPORT_SERVICE(Run)
//
// A class that derives from BaseService is the service. SERVICE_METHOD declares a method that can be called
// by name; EXPORT_SERVICE makes the class known to the node.
//
// Threads: all methods, timers and tasks of a service run on one event loop, its home loop, so the object
// needs no locks: other code of the service runs only while a coroutine waits in a co_await. Exceptions are
// methods with `threadsafe = true`, which may run on any loop, and the functions given to `run_blocking`.
// Never block the loop; use `run_blocking`.
//
// These headers are compiled into every service: a change of a type or virtual function in them changes the
// ABI (P2P_ABI).
#pragma once

#if defined(__GNUC__) && !defined(__clang__) && __GNUC__ < 13 && !defined(P2P_ALLOW_OLD_GCC)
#error \
    "g++ before 13 destroys some temporaries of a co_await expression twice; use clang++-19 (P2P_ALLOW_OLD_GCC overrides)"
#endif

#include <array>
#include <concepts>
#include <coroutine>
#include <cstdint>
#include <exception>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include <p2p/blocking.hpp>
#include <p2p/broadcast.hpp>
#include <p2p/context.hpp>
#include <p2p/contract.hpp>
#include <p2p/convert.hpp>
#include <p2p/detail/layout.hpp>
#include <p2p/duration.hpp>
#include <p2p/error.hpp>
#include <p2p/logger.hpp>
#include <p2p/method.hpp>
#include <p2p/proxy.hpp>
#include <p2p/stream.hpp>
#include <p2p/stream_reader.hpp>
#include <p2p/task.hpp>
#include <p2p/value.hpp>
#include <p2p/waiting.hpp>

#define P2P_ABI 2
#define P2P_SDK_VERSION "2.0.0"

namespace p2p {

/// Describes a service to its callers and to the node; set it in the constructor of the service.
struct ServiceInfo {
  std::string description;
  std::string version = "1.0.0";
  std::vector<std::string> dependencies;  ///< services that must run on this node before this one starts
  std::string domain = "default";
  Value metadata = Value::object();
};

/// A counter in the node's metrics, labelled with the service's name. Cheap to copy. Threads: any.
class Counter {
 public:
  explicit Counter(detail::Cell& cell) : cell_(&cell) {}
  void add(std::int64_t n = 1) noexcept { __atomic_fetch_add(&cell_->value, n, __ATOMIC_RELAXED); }

 private:
  detail::Cell* cell_;
};

/// A metric whose value can go up and down. Cheap to copy. Threads: any.
class Gauge {
 public:
  explicit Gauge(detail::Cell& cell) : cell_(&cell) {}
  void set(std::int64_t n) noexcept { __atomic_store_n(&cell_->value, n, __ATOMIC_RELAXED); }

 private:
  detail::Cell* cell_;
};

/// Invalidates cached results of methods with `cache_ttl`, of this service or any other. Use it when the data
/// behind the results has changed: `cache.invalidate("prices/get");`
///
/// On this node, later calls no longer get the old results; when invalidated from a function in
/// `run_blocking`, that takes effect a moment later. On other nodes it takes up to a second. Threads: any.
class P2P_API CachedResults {
 public:
  explicit CachedResults(const BaseService& owner) : owner_(&owner) {}
  /// Invalidates all results of `method` ("service/method"), or only those for `params` (an object or array).
  void invalidate(std::string_view method, Value params = {}) const;
  void invalidate_service(std::string_view service) const;
  /// Invalidates the results of all methods that have `tag` in their `cache_tags`.
  void invalidate_tag(std::string_view tag) const;

 private:
  const BaseService* owner_;
};

/// Base class of every service. Override the virtual functions that you need; call other services through
/// `proxy`.
///
/// Lifetime: the node creates the object, calls initialize(), then methods, then cleanup(). In the
/// constructor the node is not available yet: set `info` there, and make calls, timers and tasks in
/// initialize().
class P2P_API BaseService {
 public:
  BaseService();
  BaseService(const BaseService&) = delete;
  BaseService& operator=(const BaseService&) = delete;
  virtual ~BaseService();

  /// Runs before the first call. If it throws, the service does not start, and the node retries later.
  virtual Task<> initialize();
  /// Runs after the last call, when tasks and timers have ended. Threads that the service has started must
  /// have ended when it returns, because the node then unloads the service's library.
  virtual Task<> cleanup();
  /// Runs when `config` has changed: the operator has edited `[config]` in service.toml, and no setting that
  /// needs a reload. If it throws or takes longer than `timeouts.start`, `config` is restored to its old
  /// contents and the node reports the error.
  virtual Task<> config_changed();
  /// Methods that every service has. Override them to add members to the result.
  virtual Task<Value> get_service_info();
  /// The node also calls this every few seconds. With `{"status": "unhealthy", "reason": ...}` or an
  /// exception, calls prefer other copies of the service.
  virtual Task<Value> health_check();
  /// Pass state from the old object to the new one when the service is reloaded: hand_over() is called on the
  /// old object, then take_over() on the new one with what it returned. No call begins in between.
  /// take_over() is not called when the state is null.
  ///
  /// A service that overrides hand_over() stops before its next version starts. The old object has finished
  /// cleanup(), and initialize() of the new one follows take_over(). Inside the node, that order needs
  /// `reload = "stop-first"`; otherwise both objects are initialized when they are called.
  ///
  /// Errors: if take_over() throws, the reload fails, and the old version is started again with the state.
  /// If hand_over() throws, the update fails too.
  /// Limits: both are plain functions that block the loop, so they must be fast.
  virtual Value hand_over();
  virtual void take_over(Value state);
  virtual void reserved_1() {}
  virtual void reserved_2() {}
  virtual void reserved_3() {}
  virtual void reserved_4() {}

  std::string service_name;  ///< SERVICE_NAME, or the name of the service's folder
  ServiceInfo info;
  SimpleLocalProxy proxy{*this};
  Logger logger{*this};
  CachedResults cache{*this};
  Value config = Value::object();  ///< `[config]` of service.toml; available from initialize() on

  [[nodiscard]] std::string_view node_id() const;
  [[nodiscard]] std::string_view node_version() const;
  [[nodiscard]] std::string_view status() const;
  [[nodiscard]] std::uint64_t generation() const;
  /// Path of a folder for the service's own files; it is kept across reloads and restarts.
  [[nodiscard]] std::string data_dir();
  /// The current time: RFC 3339, UTC, with milliseconds.
  [[nodiscard]] std::string timestamp() const;

  [[nodiscard]] Counter counter(std::string_view name) { return Counter(runtime().cell(name, false)); }
  [[nodiscard]] Gauge gauge(std::string_view name) { return Gauge(runtime().cell(name, true)); }

  /// `co_await sleep(250_ms);` Throws cancelled or timeout as soon as the call is cancelled or its deadline
  /// passes.
  [[nodiscard]] Sleep sleep(Duration duration) { return Sleep(runtime(), duration); }
  /// `co_await yield();` lets the loop run other work. Throws like `sleep`.
  [[nodiscard]] Sleep yield() { return Sleep(runtime(), Duration{0}); }

  /// `co_await progress(0.4, "copying");` reports the progress of the running call, from 0 to 1, to its
  /// caller. Only the latest report is kept; it is dropped if the caller does not listen for progress.
  [[nodiscard]] static Progress progress(double value, std::string_view text = {}) {
    return Progress(value, text);
  }

  /// Runs `work` on a thread of the node's pool and returns its result:
  ///
  ///   auto sum = co_await run_blocking([data] { return sha256(data); });
  ///
  /// `work` must not access the service object. If the call is cancelled, `work` still runs to its end and
  /// its result is dropped. Throws overloaded when 256 functions are already waiting for a thread.
  template <class F>
  [[nodiscard]] auto run_blocking(F work) -> Task<std::invoke_result_t<F&>> {
    return detail::run_blocking(runtime(), std::move(work));
  }

  /// Runs `body()`, which must return a Task, in the background until it ends or the service stops. `body` is
  /// kept until then, so its captures stay valid.
  template <class F>
  void spawn(std::string_view name, F body) {
    runtime().spawn(name, detail::run_body(std::move(body)));
  }
  /// Runs `method` now, and again `interval` after each run has ended. An exception is logged and does not
  /// stop the timer; three in a row are a problem in `p2p_admin status`.
  template <class C>
  void every(std::string_view name, Duration interval, Task<> (C::*method)()) {
    runtime().spawn(name, repeat(static_cast<C*>(this), std::string(name), interval, method));
  }

  // For the node and the SDK.
  [[nodiscard]] detail::Runtime& runtime() const {
    if (runtime_ == nullptr) throw_no_runtime();
    return *runtime_;
  }
  [[nodiscard]] bool attached() const noexcept { return runtime_ != nullptr; }
  void attach(detail::Runtime* runtime) noexcept { runtime_ = runtime; }
  [[nodiscard]] std::vector<MethodInfo>& declared_methods() noexcept { return methods_; }

 private:
  template <class C>
  Task<> repeat(C* self, std::string name, Duration interval, Task<> (C::*method)()) {
    const Context& context = co_await this_call();
    const detail::Timer timer{name, interval.ns};
    std::int64_t failures = 0;
    while (!context.cancelled()) {
      bool held = false;
      runtime().begin_timer_run(held);
      if (held) {
        co_await sleep(50_ms);
        continue;
      }
      runtime().note_timer(timer, true);
      std::optional<std::string> failure;
      try {
        co_await (self->*method)();
      } catch (const std::exception& error) {
        failure = error.what();
      } catch (...) {
        failure = "an exception that is not a std::exception";
      }
      runtime().note_timer(timer, false);
      runtime().end_timer_run();
      if (!context.cancelled() && (failure || failures > 0)) {
        failures = failure ? failures + 1 : 0;
        gauge(std::string(detail::timer_failures_gauge) + name).set(failures);
        if (failure) logger.error("timer failed and will run again as scheduled: {}: {}", name, *failure);
      }
      co_await sleep(interval);
    }
  }
  [[noreturn]] static void throw_no_runtime();

  detail::Runtime* runtime_ = nullptr;
  std::vector<MethodInfo> methods_;
};

// Defined here because it needs the complete BaseService; inline because every call runs it.
inline detail::AwaitedCall::AwaitedCall(BaseService& caller, const CallNames& names, Value&& arguments,
                                        CallOptions options)
    : runtime_(caller.runtime()),
      pending_(names.service.view(), names.method.view(), names.selector, std::move(arguments), options) {}

/// What the node reads from a service's library: the type of its only exported symbol, p2p_plugin_v1.
struct PluginEntry {
  std::uint32_t abi, size;                            ///< P2P_ABI, sizeof(PluginEntry)
  const char *sdk_version, *compiler, *service_name;  ///< service_name: null without SERVICE_NAME
  BaseService* (*create)();                           ///< throws only Error
  void (*destroy)(BaseService*);
  std::uint64_t (*layout)() noexcept;  ///< must return the same as in the node (detail/layout.hpp)
};

namespace detail {
struct Declared {};

template <class Service>
constexpr const char* exported_name() {
  if constexpr (requires { Service::SERVICE_NAME; })
    return static_cast<const char*>(Service::SERVICE_NAME);
  else
    return nullptr;
}
template <class Service>
BaseService* create_service() {
  try {
    return new Service;
  } catch (...) {
    rethrow_as_error();
  }
}
template <class Service>
inline constexpr PluginEntry plugin_entry = {P2P_ABI,
                                             sizeof(PluginEntry),
                                             P2P_SDK_VERSION,
                                             __VERSION__,
                                             exported_name<Service>(),
                                             &create_service<Service>,
                                             [](BaseService* service) { delete service; },
                                             &layout_print<BaseService>};
}  // namespace detail
}  // namespace p2p

/// SERVICE_METHOD(name, (parameters), option = value, ...); declares the member function `name` as a method
/// that can be called by name. Write it before the function, in the class.
///
/// The parameters are those of the function, in the same order; a default is a JSON literal. Options:
///
///   description      text shown to callers
///   public           true: callable from outside (HTTP, command line, other nodes); default false: only by
///                    services of this node
///   role             minimum role of the caller: "viewer", "operator" (default) or "admin"
///   timeout          seconds until the call fails with timeout, at most 600; default: `call.timeout`
///   idempotent       true: the call may be retried when a connection breaks
///   stream           true: returns its result item by item (stream.hpp)
///   threadsafe       true: may run on any event loop, also several calls at the same time
///   max_concurrency  calls that run at the same time; up to twice as many more wait, the rest fail with
///                    overloaded; default 0: no limit
///   max_body         largest request in bytes, at most 16 MiB; default: the node's limit
///   secret           "password, key": parameters that logs and audit show as ***
///   cache_ttl        seconds for which a result is cached; implies idempotent
///   cache_scope      who shares a cached result: "node" (default), "cluster" or "caller"
///   cache_tags       "prices, stock": names for CachedResults::invalidate_tag
///   broadcastable    true: may be called on many nodes at once; default: the value of `public`
///   failed_if        "error": a result whose member `error` is true, not 0 and not empty means failure;
///                    "!success": one whose member `success` is not. Stops broadcasts, as an exception does
#define SERVICE_METHOD(NAME, PARAMETERS, ...)                                                              \
  static_assert(                                                                                           \
      ::p2p::detail::options_known(#__VA_ARGS__),                                                          \
      "SERVICE_METHOD(" #NAME "): unknown option in [" #__VA_ARGS__                                        \
      "]; known: description, public, role, cache_ttl, cache_scope, cache_tags, timeout, idempotent, "     \
      "broadcastable, stream, threadsafe, max_concurrency, max_body, secret, failed_if");                  \
  static_assert(                                                                                           \
      !::p2p::detail::options_known(#__VA_ARGS__) || ::p2p::detail::option_values_sound(#__VA_ARGS__),     \
      "SERVICE_METHOD(" #NAME "): bad value in [" #__VA_ARGS__                                             \
      "]; values are literals: numbers, true, false, \"text\"; role is viewer, operator or admin; "        \
      "cache_scope is node, cluster or caller; timeout at most 600; failed_if is the name of a member of " \
      "the result, optionally prefixed with !");                                                           \
  static_assert(::p2p::detail::parameters_sound(#PARAMETERS),                                              \
                "SERVICE_METHOD(" #NAME                                                                    \
                "): parameters are (name, name = JSON literal, ...), not " #PARAMETERS);                   \
  [[no_unique_address]] ::p2p::detail::Declared NAME##_declared_ = [this] {                                \
    using Self_ = std::remove_reference_t<decltype(*this)>;                                                \
    static_assert(::p2p::detail::count_parameters(#PARAMETERS) == ::p2p::detail::arity_of<&Self_::NAME>,   \
                  "SERVICE_METHOD(" #NAME "): " #PARAMETERS                                                \
                  " lists a different number of parameters than the method has");                          \
    static_assert(::p2p::detail::takes_values<&Self_::NAME>,                                               \
                  "SERVICE_METHOD(" #NAME                                                                  \
                  "): parameters are taken by value, not by reference, pointer or view: a "                \
                  "coroutine outlives its caller's expression");                                           \
    static constexpr auto options_ = ::p2p::detail::parse_options(#__VA_ARGS__);                           \
    static_assert(options_.stream || !::p2p::detail::gives_stream<&Self_::NAME>,                           \
                  "SERVICE_METHOD(" #NAME "): the method returns a Stream; add stream = true");            \
    static_assert(!options_.stream || ::p2p::detail::gives_stream<&Self_::NAME>,                           \
                  "SERVICE_METHOD(" #NAME "): stream = true, so the method must return a Stream<T>");      \
    static constexpr auto parameters_ =                                                                    \
        ::p2p::detail::parse_parameters<::p2p::detail::count_parameters(#PARAMETERS)>(#PARAMETERS);        \
    ::p2p::declare_method<&Self_::NAME>(*this, #NAME, options_, parameters_);                              \
    static constexpr auto failed_if_ = ::p2p::detail::failed_if_of(#__VA_ARGS__);                          \
    if constexpr (!failed_if_.empty()) ::p2p::set_failed_if(this->declared_methods().back(), failed_if_);  \
    return ::p2p::detail::Declared{};                                                                      \
  }()

/// EXPORT_SERVICE(Run) makes the class known to the node. Write it once, at the end of the file.
#ifdef P2P_BUILTIN  // linked into the node: an entry of this name instead of an exported symbol
#define EXPORT_SERVICE(CLASS)                  \
  extern const ::p2p::PluginEntry P2P_BUILTIN; \
  const ::p2p::PluginEntry P2P_BUILTIN = ::p2p::detail::plugin_entry<CLASS>;
#else
#define EXPORT_SERVICE(CLASS)                                                               \
  extern "C" __attribute__((visibility("default"))) const ::p2p::PluginEntry p2p_plugin_v1; \
  extern "C" const ::p2p::PluginEntry p2p_plugin_v1 = ::p2p::detail::plugin_entry<CLASS>;
#endif

// MethodInfo: a declared method of a service: name, options, parameters, JSON Schemas, and the functions by
// which the node starts it and reads its result. SERVICE_METHOD (service.hpp) creates it; generated code may
// call `declare_method` directly. A service's author does not need this header.
//
// Most of those functions exist twice: one version passes arguments and result as Values by name; the typed
// version moves them as C++ objects, for callers that were compiled with the same types (fingerprint.hpp).
//
// Errors: these functions throw or return only Error. Other exceptions are converted and destroyed inside
// them, because an exception of a type from the service's library must not outlive that library.
#pragma once

#include <array>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include <p2p/convert.hpp>
#include <p2p/detail/declaration.hpp>
#include <p2p/detail/fingerprint.hpp>
#include <p2p/stream.hpp>
#include <p2p/task.hpp>
#include <p2p/value.hpp>

namespace p2p {

class BaseService;
struct MethodInfo;

struct Parameter {
  std::string name;
  std::string fallback_text;  ///< JSON, as written in the declaration
  bool has_fallback = false;
  bool optional = false;  ///< a std::optional: may be absent even without a default
  bool secret = false;    ///< logs and audit show *** instead of the value
  Value fallback;         ///< parsed from `fallback_text` by the node when it loads the service
};

/// The functions by which the node runs a method. `start` creates the method's coroutine, suspended at its
/// beginning, and throws Error when the arguments are wrong. `finish` reads the result of a coroutine that
/// has ended; with a null `result` it reads only the error. `take` reads the next item of a stream.
struct MethodCode {
  using Failure = std::optional<Error>;
  std::uint64_t fingerprint = 0;  ///< of the types that the `_typed` functions move (fingerprint.hpp)
  detail::Frame (*start)(BaseService&, const MethodInfo&, Value& arguments) = nullptr;
  detail::Frame (*start_typed)(BaseService&, void* arguments) = nullptr;  ///< arguments: a std::tuple
  void (*finish)(detail::PromiseBase&, Value* result, Failure&) noexcept = nullptr;
  void (*finish_typed)(detail::PromiseBase&, void* result, Failure&) noexcept = nullptr;  ///< a std::optional
  void (*take)(detail::PromiseBase&, Value& item, Failure&) noexcept = nullptr;           ///< null: no stream
  void (*take_typed)(detail::PromiseBase&, void* item, Failure&) noexcept = nullptr;
  /// Checks the arguments without running anything. Throws the Error that `start` would throw.
  void (*check)(const MethodInfo&, Value& arguments) = nullptr;
};

struct MethodInfo {
  std::string name, description, cache_scope, cache_tags;
  MethodOptions options;  ///< its string_views point into the service's library
  std::vector<Parameter> parameters;
  Value params_schema, result_schema;  ///< result_schema of a stream: an array of its items
  MethodCode code;
  void (*check_fallback)(const Value& fallback,
                         std::size_t parameter) = nullptr;  ///< throws Error when the type is wrong
};

namespace detail {
/// The member of MethodInfo::result_schema that keeps the option failed_if: a member of MethodInfo would change its size,
/// which is part of the ABI.
inline constexpr std::string_view failed_if_key = "x-failed-if";
}  // namespace detail

/// Says which results of `method` mean failure: "error" those whose member `error` is true, not 0 and not empty,
/// "!success" those whose member `success` is not.
inline void set_failed_if(MethodInfo& method, std::string_view rule) {
  method.result_schema.set(detail::failed_if_key, rule);
}
/// What set_failed_if has set; empty: all results mean success.
[[nodiscard]] inline std::string_view failed_if(const MethodInfo& method) {
  const Value& rule = method.result_schema[detail::failed_if_key];
  return rule.is_string() ? std::string_view(rule.as_string()) : std::string_view();
}
/// The JSON Schema of the result, without what set_failed_if has added.
[[nodiscard]] P2P_API Value result_schema_of(const MethodInfo& method);

/// Calls a method directly, without the node's registry; for tests and hosts. The result of a stream is an
/// array of its items.
[[nodiscard]] P2P_API Task<Value> call_method(BaseService& service, const MethodInfo& method,
                                              Value arguments);

namespace detail {

/// Collects all errors in the arguments of one call, so that the caller gets them in one response.
class P2P_API Problems {
 public:
  /// Call in a catch block: adds the current exception as the error of `parameter`. `got` is the wrong value.
  void add_current(const Parameter& parameter, const Value* got);
  void add_missing(const Parameter& parameter);
  void check_unknown(const Value& arguments, const MethodInfo& method);
  /// Throws invalid_params with all collected errors; does nothing when there are none.
  void raise() const;

 private:
  Value list_;
};

/// Call in a catch block: rethrows the current exception as an Error, whose type exists outside the service's
/// library.
[[noreturn]] P2P_API void rethrow_as_error();
/// Call in a catch block: the Error for a result that could not be converted to a Value.
[[nodiscard]] P2P_API Error bad_result();
/// A coroutine that ends at once; runs in place of an empty Task<> that a method has returned.
[[nodiscard]] P2P_API Task<> no_work();
P2P_API void put_failure(PromiseBase& promise, std::optional<Error>& failure) noexcept;
/// Returns whether the coroutine ended with an exception; if so, moves it into `failure` as an Error.
[[nodiscard]] inline bool take_failure(PromiseBase& promise, std::optional<Error>& failure) noexcept {
  if (!promise.error) [[likely]]
    return false;
  put_failure(promise, failure);
  return true;
}

template <class T>
void put_value(T&& result, Value& out, std::optional<Error>& failure) noexcept {
  try {
    out = to_value(std::forward<T>(result));
  } catch (...) {
    failure.emplace(bad_result());
  }
}

struct MethodShape {
  MethodCode code;
  void (*check_fallback)(const Value&, std::size_t);
  Value (*const* parameter_schemas)();
  const bool* optional;
  Value (*result_schema)();
};
P2P_API void add_method(BaseService& service, const char* name, const MethodOptions& options,
                        const ParameterText* texts, std::size_t count, const MethodShape& shape);

template <class T>
struct ResultOf {
  using type = T;
  static constexpr bool is_task = false, is_stream = false;
};
template <class T>
struct ResultOf<Task<T>> {
  using type = T;
  static constexpr bool is_task = true, is_stream = false;
};
template <class T>
struct ResultOf<Stream<T>> {
  using type = T;
  static constexpr bool is_task = false, is_stream = true;
};

template <class>
struct MemberFunction;
template <class C, class R, class... A>
struct MemberFunction<R (C::*)(A...)> {
  using Class = C;
  using Return = R;
  using Arguments = std::tuple<A...>;
  static constexpr std::size_t arity = sizeof...(A);
  static constexpr bool by_value = (!std::is_reference_v<A> && ...) && (!std::is_pointer_v<A> && ...) &&
                                   (!std::same_as<A, std::string_view> && ...);
};
template <class C, class R, class... A>
struct MemberFunction<R (C::*)(A...) const> : MemberFunction<R (C::*)(A...)> {};
template <class C, class R, class... A>
struct MemberFunction<R (C::*)(A...) noexcept> : MemberFunction<R (C::*)(A...)> {};
template <class C, class R, class... A>
struct MemberFunction<R (C::*)(A...) const noexcept> : MemberFunction<R (C::*)(A...)> {};

template <auto M>
inline constexpr std::size_t arity_of = MemberFunction<decltype(M)>::arity;
template <auto M>
inline constexpr bool takes_values = MemberFunction<decltype(M)>::by_value;
template <auto M>
inline constexpr bool gives_stream = ResultOf<typename MemberFunction<decltype(M)>::Return>::is_stream;

template <class T>
struct SendableParameter {
  static_assert(
      is_sendable<T>(),
      "p2p: a parameter of this type cannot be sent (allowed: bool, numbers, string, Bytes, enum class, "
      "optional, vector, map with string keys, Value, plain structs)");
};
template <class T>
struct SendableResult {
  static_assert(std::is_void_v<T> || is_sendable<T>(),
                "p2p: a result of this type cannot be sent (allowed: bool, numbers, string, Bytes, enum "
                "class, optional, vector, "
                "map with string keys, Value, plain structs)");
};

template <class T>
void decode(Value& arguments, const Parameter& parameter, T& out, std::size_t& found, Problems& problems) {
  Value* given = const_cast<Value*>(arguments.find(parameter.name));  // NOLINT: `arguments` is not const
  if (given != nullptr) ++found;
  const Value* source = given != nullptr ? given : parameter.has_fallback ? &parameter.fallback : nullptr;
  if (source == nullptr) {
    if constexpr (!IsOptional<T>::value) problems.add_missing(parameter);
    return;
  }
  try {
    if constexpr (std::same_as<T, Value>) {
      if (given != nullptr)
        out = std::move(*given);
      else
        out = *source;
    } else {
      from_value(*source, out, Path{nullptr, parameter.name, 0});
    }
  } catch (...) {
    problems.add_current(parameter, source);
  }
}

/// Reads results, or items of a stream, of type T. Instantiated once per type, not per method.
template <class T>
struct Results {
  static void finish(PromiseBase& base, Value* result, std::optional<Error>& failure) noexcept {
    if (take_failure(base, failure) || result == nullptr) return;
    put_value(std::move(*static_cast<Promise<T>&>(base).result), *result, failure);
  }
  static void finish_typed(PromiseBase& base, void* result, std::optional<Error>& failure) noexcept {
    if (take_failure(base, failure) || result == nullptr) return;
    static_cast<std::optional<T>*>(result)->emplace(std::move(*static_cast<Promise<T>&>(base).result));
  }
  static void take(PromiseBase& base, Value& item, std::optional<Error>& failure) noexcept {
    put_value(static_cast<StreamPromise<T>&>(base).take(), item, failure);
  }
  static void take_typed(PromiseBase& base, void* item, std::optional<Error>&) noexcept {
    static_cast<std::optional<T>*>(item)->emplace(static_cast<StreamPromise<T>&>(base).take());
  }
};
template <>
struct Results<void> {
  static void finish(PromiseBase& base, Value*, std::optional<Error>& failure) noexcept {
    (void)take_failure(base, failure);
  }
  static void finish_typed(PromiseBase& base, void*, std::optional<Error>& failure) noexcept {
    (void)take_failure(base, failure);
  }
};

template <auto M, class Arguments>
struct MethodThunks;
template <auto M, class... A>
struct MethodThunks<M, std::tuple<A...>> {
  using Class = typename MemberFunction<decltype(M)>::Class;
  using Return = typename MemberFunction<decltype(M)>::Return;
  using Result = typename ResultOf<Return>::type;
  using Arguments = std::tuple<std::remove_cv_t<A>...>;
  static constexpr bool is_task = ResultOf<Return>::is_task, is_stream = ResultOf<Return>::is_stream;

  static Arguments decode_all(Value& arguments, const MethodInfo& method) {
    Arguments decoded{};
    if constexpr (sizeof...(A) > 0) {
      Problems problems;
      std::size_t found = 0;
      [&]<std::size_t... I>(std::index_sequence<I...>) {
        (decode(arguments, method.parameters[I], std::get<I>(decoded), found, problems), ...);
      }(std::index_sequence_for<A...>{});
      if (found < arguments.size()) problems.check_unknown(arguments, method);
      problems.raise();
    } else if (arguments.size() > 0) {
      Problems problems;
      problems.check_unknown(arguments, method);
      problems.raise();
    }
    return decoded;
  }

  /// Wraps a method that is not a coroutine in one.
  static Task<Result> plain(Class& self, std::remove_cv_t<A>... values) {
    co_return (self.*M)(std::move(values)...);
  }

  static Frame begin(BaseService& service, Arguments& arguments) {
    auto& self = static_cast<Class&>(service);
    return std::apply(
        [&self](auto&... values) -> Frame {
          if constexpr (is_stream) {
            Stream<Result> stream = (self.*M)(std::move(values)...);
            if (!stream) throw_empty_task();
            return stream.release();
          } else if constexpr (is_task) {
            Task<Result> task = (self.*M)(std::move(values)...);
            if (!task) {
              if constexpr (std::is_void_v<Result>) return no_work().release();
              throw_empty_task();
            }
            return task.release();
          } else {
            return plain(self, std::move(values)...).release();
          }
        },
        arguments);
  }
  static Frame start(BaseService& service, const MethodInfo& method, Value& arguments) {
    try {
      Arguments decoded = decode_all(arguments, method);
      return begin(service, decoded);
    } catch (...) {
      rethrow_as_error();
    }
  }
  static void check_arguments(const MethodInfo& method, Value& arguments) {
    try {
      (void)decode_all(arguments, method);
    } catch (...) {
      rethrow_as_error();
    }
  }
  static Frame start_typed(BaseService& service, void* arguments) {
    try {
      return begin(service, *static_cast<Arguments*>(arguments));
    } catch (...) {
      rethrow_as_error();
    }
  }

  static constexpr MethodCode code() {
    MethodCode code;
    code.start = &start;
    code.start_typed = &start_typed;
    code.check = &check_arguments;
    if constexpr (is_stream) {
      code.fingerprint = types_print<Stream<Result>, std::remove_cv_t<A>...>;
      code.finish = &Results<void>::finish;
      code.finish_typed = &Results<void>::finish_typed;
      code.take = &Results<Result>::take;
      code.take_typed = &Results<Result>::take_typed;
    } else {
      code.fingerprint = types_print<Result, std::remove_cv_t<A>...>;
      code.finish = &Results<Result>::finish;
      code.finish_typed = &Results<Result>::finish_typed;
    }
    return code;
  }

  template <class T>
  static void check(const Value& fallback) {
    (void)from_value<T>(fallback);
  }
  static void check_fallback(const Value& fallback, std::size_t parameter) {
    static constexpr void (*checks[])(const Value&) = {&check<std::remove_cv_t<A>>..., nullptr};
    // A call of null compiles to a function of no bytes, whose unwind entry hides that of the next function.
    if (parameter < sizeof...(A)) checks[parameter](fallback);
  }
  static Value result_schema() {
    if constexpr (std::is_void_v<Result>)
      return schema_of("null");
    else if constexpr (is_stream)
      return schema<std::vector<Result>>();
    else
      return schema<Result>();
  }
};

template <auto M, class... A>
void declare(BaseService& service, const char* name, const MethodOptions& options, const ParameterText* texts,
             std::tuple<A...>*) {
  using Thunks = MethodThunks<M, std::tuple<A...>>;
  [[maybe_unused]] std::tuple<SendableParameter<std::remove_cv_t<A>>...> parameters;
  [[maybe_unused]] SendableResult<typename Thunks::Result> result;
  static constexpr Value (*schemas[])() = {&schema<std::remove_cv_t<A>>..., nullptr};
  static constexpr bool optional[] = {IsOptional<std::remove_cv_t<A>>::value..., false};
  add_method(service, name, options, texts, sizeof...(A),
             {Thunks::code(), &Thunks::check_fallback, schemas, optional, &Thunks::result_schema});
}

}  // namespace detail

/// Declares the member function `M` of `service` as a method. SERVICE_METHOD calls this.
template <auto M, std::size_t N>
void declare_method(BaseService& service, const char* name, const MethodOptions& options,
                    const std::array<detail::ParameterText, N>& texts) {
  using Function = detail::MemberFunction<decltype(M)>;
  if constexpr (N == Function::arity && Function::by_value)
    detail::declare<M>(service, name, options, texts.data(),
                       static_cast<typename Function::Arguments*>(nullptr));
}

}  // namespace p2p

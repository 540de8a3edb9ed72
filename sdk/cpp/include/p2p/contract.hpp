// Contract: calls methods of another service with C++ types in place of Values. The service's author declares
// them once, in a header that its callers include:
//
//   struct System : p2p::Contract {                                        // <system/api.hpp>
//     static constexpr std::string_view SERVICE_NAME = "system";
//     p2p::Method<"get_system_info()", SystemInfo()> get_system_info{this};
//   };
//   System system = proxy.contract<System>();   auto info = co_await system.get_system_info();
//
// `p2p::Method<"tail(file)", p2p::Stream<Line>(std::string)>` declares a stream; calling it returns a
// StreamReader.
//
// If the called service runs in this process and was compiled with the same types (detail/fingerprint.hpp),
// arguments and result are moved without conversion. Otherwise they are converted to Values and matched by
// field name, so both services may have different versions of the header.
//
// Errors: as in proxy.hpp, and method_failed when the result does not fit the declared type.
// Lifetime: a contract may be stored; it stays valid when the other service is reloaded. It must stay at its
// address while a call runs.
#pragma once

#include <coroutine>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include <p2p/detail/declaration.hpp>
#include <p2p/detail/fingerprint.hpp>
#include <p2p/proxy.hpp>

namespace p2p {

/// Base class of contracts. SimpleLocalProxy::contract creates and binds them.
class Contract {
 public:
  void bind(BaseService& caller, std::string_view service, std::string_view selector) {
    caller_ = &caller;
    service_ = service;
    selector_ = selector;
  }

  // For Method only.
  [[nodiscard]] BaseService& caller() const noexcept { return *caller_; }
  [[nodiscard]] std::string_view service() const noexcept { return service_; }
  [[nodiscard]] std::string_view selector() const noexcept { return selector_; }

 private:
  BaseService* caller_ = nullptr;
  std::string_view service_;
  std::string selector_;
};

/// A call of a contract's Method, started by co_await. The contract must stay at its address until it has
/// ended.
template <class R, class... A>
class [[nodiscard("a call does nothing until it is co_await'ed")]] TypedCall {
 public:
  TypedCall(const Contract& contract, std::string_view method, detail::Resolved& resolved,
            const detail::TypedShape& shape, A... arguments)
      : runtime_(runtime_of(contract.caller())),
        pending_(contract.service(), method, contract.selector(), Value(), {}),
        arguments_(std::move(arguments)...) {
    pending_.resolved = &resolved;
    pending_.typed = &shape;
    pending_.typed_arguments = &arguments_;
    pending_.typed_result = &result_;
  }
  TypedCall(const TypedCall&) = delete;
  TypedCall& operator=(const TypedCall&) = delete;
  ~TypedCall() {
    if (pending_.record != nullptr) runtime_.drop_call(pending_);
  }

  [[nodiscard]] bool await_ready() const noexcept { return false; }
  template <class P>
  std::coroutine_handle<> await_suspend(std::coroutine_handle<P> awaiter) {
    return runtime_.start_call(pending_, awaiter.promise().context, awaiter);
  }
  R await_resume() {
    runtime_.finish_call(pending_);
    if (pending_.error) detail::throw_error(pending_);
    if constexpr (!std::is_void_v<R>) {
      if (pending_.as_values) return detail::result_as<R>(pending_);
      return std::move(*result_);
    }
  }

 private:
  // A template because BaseService is incomplete here.
  template <class Service>
  static detail::Runtime& runtime_of(Service& service) {
    return service.runtime();
  }

  detail::Runtime& runtime_;
  detail::PendingCall pending_;
  std::tuple<A...> arguments_;
  std::optional<std::conditional_t<std::is_void_v<R>, bool, R>> result_;
};

/// The stream of a contract's Method; holds the arguments until the call starts.
template <class T, class... A>
class TypedStream : public StreamReader<T> {
 public:
  TypedStream(const Contract& contract, std::string_view method, detail::Resolved& resolved,
              const detail::TypedShape& shape, A... arguments)
      : StreamReader<T>(contract.caller(), contract.service(), method, contract.selector(), Value(), {}),
        arguments_(std::move(arguments)...) {
    this->pending_.resolved = &resolved;
    this->pending_.typed = &shape;
    this->pending_.typed_arguments = &arguments_;
  }

 private:
  std::tuple<A...> arguments_;
};

namespace detail {
template <std::size_t N>
struct Literal {
  char text[N]{};
  consteval Literal(const char (&source)[N]) {  // NOLINT(google-explicit-constructor)
    for (std::size_t i = 0; i < N; ++i) text[i] = source[i];
  }
  [[nodiscard]] constexpr std::string_view view() const { return {text, N - 1}; }
};
}  // namespace detail

/// A method of a contract: `Method<"name(parameters)", Result(Arguments...)>`. The parameter names must be
/// those of the called method.
template <detail::Literal Declaration, class F>
class Method;

template <detail::Literal Declaration, class R, class... A>
class Method<Declaration, R(A...)> {
 public:
  explicit Method(const Contract* contract)
      : to_contract_(reinterpret_cast<const char*>(contract) - reinterpret_cast<const char*>(this)) {}
  auto operator()(A... arguments) const {
    if constexpr (detail::IsStream<R>::value)
      return TypedStream<typename R::value_type, A...>(*contract(), name, resolved_, shape,
                                                       std::move(arguments)...);
    else
      return TypedCall<R, A...>(*contract(), name, resolved_, shape, std::move(arguments)...);
  }

 private:
  static constexpr std::string_view text = Declaration.view();
  static constexpr std::string_view name = detail::trim(text.substr(0, text.find('(')));
  static constexpr std::size_t named = detail::count_parameters(text.substr(text.find('(')));
  static_assert(named == sizeof...(A),
                "p2p: the number of parameter names in this Method does not match its function type");
  static constexpr auto texts = detail::parse_parameters<sizeof...(A)>(text.substr(text.find('(')));

  static void to_object([[maybe_unused]] void* tuple, [[maybe_unused]] Value& object) {
    if constexpr (sizeof...(A) > 0)
      [&]<std::size_t... I>(std::index_sequence<I...>) {
        auto& arguments = *static_cast<std::tuple<A...>*>(tuple);
        (object.set(texts[I].name, to_value(std::move(std::get<I>(arguments)))), ...);
      }(std::index_sequence_for<A...>{});
  }
  static constexpr detail::TypedShape shape = {[] {
                                                 std::uint64_t print =
                                                     detail::types_print<R, std::remove_cv_t<A>...>;
                                                 for (const detail::ParameterText& parameter : texts)
                                                   print = detail::with_name(print, parameter.name);
                                                 return print;
                                               }(),
                                               &to_object};

 public:
  /// Arguments and result are moved without conversion if the called method has the same fingerprint.
  static constexpr std::uint64_t fingerprint = shape.fingerprint;

 private:
  [[nodiscard]] const Contract* contract() const noexcept {
    return reinterpret_cast<const Contract*>(reinterpret_cast<const char*>(this) + to_contract_);
  }

  mutable detail::Resolved resolved_;
  std::ptrdiff_t to_contract_;  // an offset, so that a copied contract uses its own data
};

}  // namespace p2p

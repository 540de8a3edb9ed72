// A module with subclasses of BaseService, or of the client's Cluster, whose proxies know all methods. Only type checkers see
// those classes: at run time, the names stand for the SDK's own.
#include <algorithm>

#include <fmt/format.h>

#include "cli/commands/stubs/generators.hpp"
#include "cli/commands/stubs/python_templates.hpp"
#include "cli/commands/stubs/python_types.hpp"

namespace p2p::stubs {
namespace {

/// What differs between the three proxies. In the patterns, {} is a hint.
struct ProxyStyle {
  std::string_view name;
  std::string_view call, stream;                    // what a call through the proxy returns
  std::string_view iterator;                        // what the client's `stream` returns
  std::string_view proxy_options, service_options;  // services and methods with these names need brackets
};
constexpr ProxyStyle service_style{"Proxy",
                                   "_Call[{}]",
                                   "_Stream[{}]",
                                   "",
                                   " timeout idempotent as_service for_call ",
                                   " timeout idempotent as_service all "};
constexpr std::string_view client_options = " timeout idempotent all ";
constexpr ProxyStyle blocking_style{"Proxy",        "{}",          "_list[{}]", "Generator[{}, None, None]",
                                    client_options, client_options};
constexpr ProxyStyle async_style{"AsyncProxy",       "_Call[{}]",
                                 "_Call[_list[{}]]", "AsyncGenerator[{}, None]",
                                 client_options,     client_options};

constexpr std::string_view python_keywords =
    " False None True and as assert async await break class continue def del elif else except finally for "
    "from global if "
    "import in is lambda nonlocal not or pass raise return try while with yield ";

bool is_among(std::string_view words, const std::string& name) { return words.contains(' ' + name + ' '); }

/// In a class, Python renames what begins with two underscores.
bool is_python_name(const std::string& name) {
  return is_identifier(name) && !is_among(python_keywords, name) && !name.starts_with("__");
}

std::string wrapped(std::string_view pattern, const std::string& hint) {
  return fmt::format(fmt::runtime(pattern), hint);
}

std::string overloads(const std::vector<std::string>& signatures) {
  std::string text;
  for (const std::string& signature : signatures) {
    if (signatures.size() > 1) text += "        @_overload\n";
    text += fmt::format("        def {}: ...\n", signature);
  }
  return text;
}

/// The body of a class whose `members` are attributes and items. Any other name gives `fallback`.
std::string lookups(const std::map<std::string, std::string>& members, std::string_view options,
                    const std::string& fallback) {
  std::string text;
  std::vector<std::string> items;
  for (const auto& [name, hint] : members) {
    if (is_python_name(name) && !is_among(options, name)) text += fmt::format("        {}: {}\n", name, hint);
    items.push_back(fmt::format("__getitem__(self, name: _Literal[{}]) -> {}", string_literal(name), hint));
  }
  items.push_back("__getitem__(self, name: _str) -> " + fallback);
  return text + fmt::format("        def __getattr__(self, name: _str) -> {}: ...\n", fallback) +
         overloads(items);
}

/// A method with the names that the module has for it.
struct PythonMethod {
  std::string name;
  const Method* method;
  std::string caller, params, result;

  /// A stream that is not iterated returns all its items.
  [[nodiscard]] std::string whole_result() const {
    return method->is_stream ? wrapped("_list[{}]", result) : result;
  }
  [[nodiscard]] std::string call(const ProxyStyle& style) const {
    return wrapped(method->is_stream ? style.stream : style.call, result);
  }
  [[nodiscard]] std::string broadcast(const ProxyStyle& style) const {
    return wrapped(style.call, wrapped("_Answers[{}]", whole_result()));
  }
};

class PythonModule {
 public:
  PythonModule(const Services& services, std::string_view start) {
    classes_.append(python_common).append(start);
    for (const auto& [service, methods] : services) {
      std::vector<PythonMethod>& added = services_[service];
      for (const auto& [name, method] : methods) added.push_back(add_method(service, name, method));
    }
  }

  void add_proxy(const ProxyStyle& style) {
    std::map<std::string, std::string> members;
    for (const auto& [service, methods] : services_) members[service] = add_service(service, methods, style);
    classes_ += fmt::format("\n    class {}(_Options, _UntypedProxy):\n{}", style.name,
                            lookups(members, style.proxy_options, "_UnknownService"));
    if (is_among(style.proxy_options, "for_call"))
      classes_ += "        def for_call(self: _Self) -> _Self: ...\n";
  }

  /// Completes the class that `start` begins with the functions that take a method's name.
  void add_cluster(std::string_view start, const ProxyStyle& style) {
    constexpr std::string_view options = "target: str | None = ..., timeout: float | None = ...";
    std::vector<std::string> calls;
    std::vector<std::string> streams;
    std::vector<std::string> broadcasts;
    for (const auto& [service, methods] : services_) {
      for (const PythonMethod& one : methods) {
        const bool needs_params = std::ranges::any_of(one.method->params.fields, &Field::is_required);
        const std::string first =
            fmt::format(R"(self, method: Literal["{0}.{1}", "{0}/{1}"], params: {2}{3})", service, one.name,
                        one.params, needs_params ? "" : " | None = ...");
        calls.push_back(
            fmt::format("call({}, *, {}, idempotent: bool = ...) -> {}", first, options, one.call(style)));
        streams.push_back(fmt::format(
            "stream({}, *, {}, on_progress: Callable[[dict[str, Any]], object] | None = ...) -> {}", first,
            options, wrapped(style.iterator, one.result)));
        if (one.method->is_broadcastable)
          broadcasts.push_back(
              fmt::format("broadcast({}, **options: Any) -> {}", first, one.broadcast(style)));
      }
    }
    classes_.append(start).append(overloads(calls)).append(overloads(streams)).append(overloads(broadcasts));
  }

  [[nodiscard]] std::string text(std::string_view end) const {
    return types_.definitions().append(classes_).append(end);
  }

 private:
  PythonMethod add_method(const std::string& service, const std::string& name, const Method& method) {
    const std::string stem = pascal_case(service) + pascal_case(name);
    const std::string unique = '_' + names_.take(stem);
    PythonMethod added{name, &method, unique + "_Method", "Mapping[str, Any]", unique + "_Result"};
    if (method.params.parts.empty())
      added.params = types_.typed_dict(method.params, Use::argument, stem + "Params");
    // Without Union, mypy would take an alias of None for a variable.
    classes_ += fmt::format("\n    {} = Union[{}]\n", added.result,
                            types_.hint(method.result, Use::result, stem + "Result"));
    classes_ += fmt::format(
        "    class {}(_Method[{}], Generic[_R]):\n        def __call__(__self{}) -> _R:\n            {}\n",
        added.caller, added.whole_result(), parameters(method.params, stem + "Params"),
        string_literal(method.description));
    return added;
  }

  /// A parameter such as `from` can be passed only with **.
  std::string parameters(const Type& params, const std::string& stem) {
    std::string named;
    std::string rest = params.parts.empty() ? "" : types_.hint(params.parts[0], Use::argument, stem);
    for (const Field& field : params.fields) {
      if (is_python_name(field.name))
        named += fmt::format(", {}: {}{}", field.name,
                             types_.hint(field.type, Use::argument, stem + pascal_case(field.name)),
                             field.is_required ? "" : " = ...");
      else
        rest = "Any";
    }
    return (named.empty() ? "" : ", *" + named) + (rest.empty() ? "" : ", **__others: " + rest);
  }

  /// Returns the name of its class.
  std::string add_service(const std::string& service, const std::vector<PythonMethod>& methods,
                          const ProxyStyle& style) {
    std::map<std::string, std::string> calls;
    std::map<std::string, std::string> broadcasts;
    for (const PythonMethod& one : methods) {
      calls[one.name] = fmt::format("{}[{}]", one.caller, one.call(style));
      if (one.method->is_broadcastable)
        broadcasts[one.name] = fmt::format("{}[{}]", one.caller, one.broadcast(style));
    }
    const std::string stem = '_' + names_.take(pascal_case(service));
    add_methods(stem + "_Broadcast", stem + "_Broadcast", broadcasts, style);
    add_methods(stem + "_Service", stem + "_Broadcast", calls, style);
    return stem + "_Service";
  }

  /// Any other name selects a node. That cannot be called, and the name of its class explains the error.
  void add_methods(const std::string& name, const std::string& broadcast,
                   const std::map<std::string, std::string>& methods, const ProxyStyle& style) {
    const std::string node = name + "_NodeOrUnknownMethod";
    classes_ +=
        fmt::format("\n    class {}(_Options):\n{}", name, lookups(methods, style.service_options, node));
    classes_ +=
        fmt::format("        def all(self, selector: _str = ..., **options: _Any) -> {}: ...\n", broadcast);
    classes_ += fmt::format("\n    class {}({}): ...\n", node, name);
  }

  PythonTypes types_;
  UniqueNames names_;
  std::map<std::string, std::vector<PythonMethod>> services_;
  std::string classes_;
};

}  // namespace

std::string python_service_stubs(const Services& services) {
  PythonModule code(services, python_service_start);
  code.add_proxy(service_style);
  return code.text(python_service_end);
}

std::string python_client_stubs(const Services& services) {
  PythonModule code(services, python_client_start);
  code.add_proxy(blocking_style);
  code.add_cluster(python_cluster, blocking_style);
  code.add_proxy(async_style);
  code.add_cluster(python_async_cluster, async_style);
  return code.text(python_client_end);
}

}  // namespace p2p::stubs

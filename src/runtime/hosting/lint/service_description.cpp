#include "hosting/lint/service_description.hpp"

#include <algorithm>
#include <map>

#include "base/json/json.hpp"
#include "framework/declared_methods.hpp"
#include "hosting/folder/snapshot.hpp"
#include "hosting/libraries/library.hpp"
#include "model/method_path.hpp"

namespace p2p {
namespace {

constexpr std::size_t inherited_methods = 2;  // methods that BaseService declares, before all others

Value method_value(const MethodInfo& method, bool of_base) {
  const MethodOptions& options = method.options;
  return Value{{"name", method.name},
               {"description", method.description},
               {"public", options.is_public},
               {"role", role_name(options.role)},
               {"timeout_ms", options.timeout_ns / 1'000'000},
               {"cache_ttl_ms", options.cache_ttl_ns / 1'000'000},
               {"idempotent", options.idempotent},
               {"broadcastable", options.broadcastable},
               {"stream", options.stream},
               {"threadsafe", options.threadsafe},
               {"max_concurrency", options.max_concurrency},
               {"inherited", of_base},
               {"params_schema", method.params_schema},
               {"failed_if", failed_if(method)},
               {"result_schema", result_schema_of(method)}};
}

/// In the order of declaration. When a name is declared twice, the later declaration counts (an override).
Value methods_value(const std::vector<MethodInfo>& methods) {
  std::map<std::string_view, std::size_t> last;
  for (std::size_t i = 0; i < methods.size(); ++i) last[methods[i].name] = i;
  Value rows = Value::array();
  for (std::size_t i = 0; i < methods.size(); ++i)
    if (last[methods[i].name] == i) rows.push_back(method_value(methods[i], i < inherited_methods));
  return rows;
}

Value list_of(const std::vector<std::string>& words) {
  Value list = Value::array();
  for (const std::string& word : words) list.push_back(word);
  return list;
}

Value rejected_description(const std::string& why) { return Value{{"error", why}}; }

Value describe_object(const std::string& name, BaseService& object) {
  if (!is_service_name(name))
    return rejected_description("SERVICE_NAME '" + name +
                                "' is not a valid name for a service: it must match [a-z][a-z0-9_-]{0,63}");
  object.service_name = name;
  if (auto failure = read_defaults(object.declared_methods())) return rejected_description(failure->message);
  return Value{{"service", name},
               {"description", object.info.description},
               {"version", object.info.version},
               {"domain", object.info.domain},
               {"dependencies", list_of(object.info.dependencies)},
               {"rejected", list_of(rejected_names(object.declared_methods()))},
               {"methods", methods_value(object.declared_methods())}};
}

Value describe(const std::string& name, BaseService& object) {
  if (name == "system") return rejected_description("the name system belongs to the built-in service");
  return describe_object(name, object);
}

Value load_and_describe(const DescribeRequest& request) {
  auto loaded = load_library(request.file, request.folder, request.shown, {});
  if (!loaded) return rejected_description(loaded.error().message);
  Value description = describe(*loaded->instance);
  description.set("warning", loaded->warning);
  loaded->instance->unload();
  return description;
}

}  // namespace

Value describe(ServiceInstance& instance) { return describe(instance.name(), instance.object()); }

Value describe_builtin(ServiceInstance& instance) {
  return describe_object(instance.name(), instance.object());
}

Value describe(const DeclaredService& declared) {
  BaseService object;  // stands in for the remote service
  object.info = declared.info;
  std::vector<MethodInfo>& methods = object.declared_methods();
  const std::vector<MethodInfo> of_base = methods;
  for (MethodInfo method : declared.methods) {
    const auto same = [&](const MethodInfo& existing) {
      return existing.name == method.name && existing.description == method.description;
    };
    if (std::ranges::any_of(of_base, same)) continue;          // declared by the Python SDK too
    method.check_fallback = [](const Value&, std::size_t) {};  // checked by its process
    methods.push_back(std::move(method));
  }
  Value description = describe(declared.name, object);
  if (declared.folder_name) description.set("folder_name", true);
  return description;
}

bool describe_to_file(const DescribeRequest& request) {
  // Written after unloading, so that a library which crashes during unload gives no result.
  return write_private(request.result, json::dump(load_and_describe(request))).has_value();
}

}  // namespace p2p

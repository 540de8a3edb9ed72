// DeclaredService: the info and methods that a service in a separate process declares in its `hello` message
// (docs/protocol/service-host.md), converted to and from the types that services in libraries use.
//
// Threads: any.
#pragma once

#include <string>
#include <vector>

#include <p2p/service.hpp>

#include "base/result.hpp"

namespace p2p {

struct DeclaredService {
  std::string name;            ///< empty: the name of the folder
  bool folder_name = false;    ///< it can be called by the name of its folder, too
  bool hand_over = false;      ///< it returns state from `shutdown`
  bool config_changed = true;  ///< false: it has no such function
  ServiceInfo info;
  std::vector<MethodInfo> methods;  ///< without `code`
};

/// Parses the member `service` of `hello`; invalid_params names the wrong member.
[[nodiscard]] Result<DeclaredService> parse_declared_service(const Value& service);
[[nodiscard]] Value declaration_document(BaseService& service);

/// Throws the same Error as a method in a library for missing or unknown parameters, and for values whose
/// type is not that of the schema. Nested values are checked by the service's process.
void check_arguments(const MethodInfo& method, const Value& arguments);

}  // namespace p2p

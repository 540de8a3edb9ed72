// PythonTypes: writes types as hints for Python 3.9, and collects the TypedDicts that those need.
//
// Lifetime: it knows records by their addresses, so the types must outlive it.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "cli/commands/stubs/interface.hpp"
#include "cli/commands/stubs/source_text.hpp"

namespace p2p::stubs {

class PythonTypes {
 public:
  /// The names of new TypedDicts begin with `name`.
  [[nodiscard]] std::string hint(const Type& type, Use use, const std::string& name);
  /// The name of a TypedDict with the fields of `record`.
  [[nodiscard]] std::string typed_dict(const Type& record, Use use, const std::string& name);
  /// The imports and definitions for all hints so far.
  [[nodiscard]] std::string definitions() const;

 private:
  std::vector<std::string> alternatives(const Type& type, Use use, const std::string& name);
  std::vector<std::string> tuple_alternatives(const Type& tuple, Use use, const std::string& name);
  std::vector<std::string> object_alternatives(const Type& object, Use use, const std::string& name);
  void define(const std::string& name, const std::string& required, const std::string& optional);

  UniqueNames names_;
  std::map<std::pair<const Type*, Use>, std::string> defined_;
  std::string definitions_;
};

}  // namespace p2p::stubs

// The files of a new service, as written by `p2p_admin new service NAME`. The templates are in
// services/templates/ and compiled into the program. `@NAME@` is replaced by the service's name, `@MAIN@` by
// the name of its main file.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace p2p {

struct TemplateFile {
  std::string name, text;
  bool is_executable = false;  ///< a script: 0755 instead of 0644
};

/// The values of `language`.
inline constexpr std::string_view template_languages = "cpp|python|node|typescript|program";

/// The main file comes first.
[[nodiscard]] std::vector<TemplateFile> service_template(std::string_view language, std::string_view service);

}  // namespace p2p

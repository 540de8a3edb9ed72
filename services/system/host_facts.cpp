#include "host_facts.hpp"

#include <algorithm>

#include <sys/utsname.h>

#include "proc_reader.hpp"
#include "proc_texts.hpp"
#include "text_scan.hpp"

namespace system_service {
namespace {

/// `text` follows the equals sign. Unlike a shell, this accepts blanks without quotes.
std::string assigned_value(std::string_view text) {
  if (!text.starts_with('"') && !text.starts_with('\'')) {
    text = text.substr(0, text.find(" #"));
    return std::string(text.substr(0, text.find_last_not_of(" \t\r") + 1));
  }
  std::string value;
  for (std::size_t i = 1; i < text.size() && text[i] != text.front(); ++i) {
    const bool is_escape = text.front() == '"' && text[i] == '\\' && i + 1 < text.size() &&
                           std::string_view("\"\\$`").contains(text[i + 1]);
    if (is_escape) ++i;
    value += text[i];
  }
  return value;
}

}  // namespace

std::string os_release_value(std::string_view os_release, std::string_view name) {
  if (os_release.starts_with("\xEF\xBB\xBF")) os_release.remove_prefix(3);
  const std::string start = std::string(name) + '=';
  std::string value;  // the last assignment counts
  while (!os_release.empty()) {
    std::string_view line = next_line(os_release);
    line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
    if (line.starts_with(start)) value = assigned_value(line.substr(start.size()));
  }
  return value;
}

std::string pretty_name(std::string_view os_release) {
  const std::string name = os_release_value(os_release, "PRETTY_NAME");
  return name.empty() ? "Linux" : name;
}

SystemInfo read_host_facts() {
  SystemInfo facts;
  utsname names{};
  if (::uname(&names) == 0) {
    facts.hostname = names.nodename;
    facts.platform = names.sysname;
    facts.architecture = names.machine;
    facts.kernel = names.release;
  }
  facts.os = pretty_name(read_text("/etc/os-release"));
  facts.network_interfaces = interface_names(read_text("/proc/net/dev"));
  return facts;
}

}  // namespace system_service

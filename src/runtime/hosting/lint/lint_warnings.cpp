#include "hosting/lint/lint_warnings.hpp"

#include <algorithm>

namespace p2p {
namespace {

using Level = LintFinding::Level;

class DescriptionChecker {
 public:
  DescriptionChecker(const Value& description, const std::vector<LintSource>& sources)
      : description_(description), sources_(sources) {}

  void service(const std::string& folder) {
    const std::string& name = description_["service"].as_string();
    if (name != folder)
      add_finding("the service is named " + name + ", but its folder is " + folder + ": call it as " + name +
                  "/...");
    if (description_["description"].as_string().empty())
      add_finding(
          "the service has no description; set info.description in its constructor, as in "
          "services/templates");
    if (const Value& warning = description_["warning"]; warning.is_string() && !warning.as_string().empty())
      add_finding(warning.as_string());
  }

  void dependencies(const std::vector<std::string>& others) {
    for (const Value& entry : description_["dependencies"].as_array()) {
      const std::string& word = entry.as_string();
      const std::string needed = word.substr(0, word.find('@'));
      if (needed == description_["service"].as_string())
        add_finding(
            "the service depends on itself, so it would never start; remove its own name from its "
            "dependencies",
            Level::error);
      else if (needed != "system" && word.find('@') == word.npos &&
               std::ranges::find(others, needed) == others.end())
        add_finding("the service depends on " + needed +
                    ", which is not in the same services folder: it will not start until that service runs "
                    "on the same node");
    }
  }

  void methods() {
    std::size_t declared = 0, public_count = 0;
    for (const Value& method : description_["methods"].as_array()) {
      if (method["inherited"].as_bool()) continue;
      ++declared;
      public_count += method["public"].as_bool() ? 1 : 0;
      check_method(method);
    }
    if (declared == 0)
      return add_finding(
          "no method is declared: write SERVICE_METHOD(name, (parameters), ...) before each method, or "
          "@service_method(...) in Python, or `static methods` in Node.js");
    if (public_count == 0)
      add_finding(
          "no method is public: only services on the same node can call this service; add public = true "
          "(public=True in Python) to "
          "the methods that others may call");
  }

  void rejected() {
    for (const Value& name : description_["rejected"].as_array())
      add_method_finding(name.as_string(), " is not a valid name for a method and is not registered",
                         Level::error);
  }

  [[nodiscard]] std::vector<LintFinding> take_findings() { return std::move(found_); }

 private:
  void check_method(const Value& method) {
    const std::string& name = method["name"].as_string();
    if (method["description"].as_string().empty())
      add_method_finding(name, " has no description", Level::warning);
    if (const Value& warning = description_["warnings"][name];
        warning.is_string())  // from the SDK for Python
      add_method_finding(name, ' ' + warning.as_string(), Level::warning);
    if (method["public"].as_bool() && method["role"].as_string() == "admin")
      add_method_finding(
          name, " is public and requires the admin role: it can be called over HTTP with an admin token",
          Level::warning);
    if (method["cache_ttl_ms"].as_int() > 0 &&
        (method["role"].as_string() == "admin" || method["stream"].as_bool()))
      add_method_finding(name,
                         " has a cache_ttl, but the results of streaming methods and of methods that require "
                         "the admin role are never cached",
                         Level::warning);
    if (const std::string rule = method["failed_if"].get<std::string>(); !rule.empty())
      check_failed_if(name, rule.substr(rule.starts_with('!') ? 1 : 0), method);
    if (!method["public"].as_bool() && method["broadcastable"].as_bool())
      add_method_finding(name, " is broadcastable but not public: no other node can call it", Level::warning);
  }

  /// Only a result that lists its members can be known to lack one.
  void check_failed_if(const std::string& name, const std::string& member, const Value& method) {
    const Value &schema = method["result_schema"], &members = schema["properties"];
    if (method["stream"].as_bool())
      return add_method_finding(name, " has failed_if, which has no effect on a streaming method; remove it",
                                Level::warning);
    if (schema["type"].is_string() && schema["type"] != Value("object"))
      return add_method_finding(
          name, " has failed_if, but its result has no members; return an object, or remove failed_if",
          Level::warning);
    if (!members.is_object() || members.size() == 0 || members.find(member) != nullptr) return;
    std::string names;
    for (const Member& known : members.as_object()) names += (names.empty() ? "" : ", ") + known.first;
    add_method_finding(
        name, " has failed_if = \"" + member + "\", but its result has no such member; it has " + names,
        Level::warning);
  }

  void add_finding(std::string message, Level level = Level::warning) {
    found_.push_back({level, std::move(message), {}, 0, 0});
  }
  void add_method_finding(const std::string& method, const std::string& message, Level level) {
    LintFinding finding = at_declaration(method, sources_);
    finding.level = level;
    finding.message = method + message;
    found_.push_back(std::move(finding));
  }

  const Value& description_;
  const std::vector<LintSource>& sources_;
  std::vector<LintFinding> found_;
};

bool blank(char c) { return c == ' ' || c == '\t' || c == '\n' || c == '\r'; }

/// The text before and after the name in a method's declaration.
struct DeclarationPattern {
  std::string_view before;
  char after;
};
DeclarationPattern declaration_pattern(std::string_view path) {
  if (path.ends_with(".py")) return {"def ", '('};
  return {"SERVICE_METHOD(", ','};
}

/// The offset of "SERVICE_METHOD ( name ," in `text`, or npos.
std::size_t declaration_in(std::string_view text, std::string_view method,
                           const DeclarationPattern& pattern) {
  for (auto at = text.find(pattern.before); at != text.npos; at = text.find(pattern.before, at + 1)) {
    std::size_t i = at + pattern.before.size();
    while (i < text.size() && blank(text[i])) ++i;
    if (text.substr(i, method.size()) != method) continue;
    i += method.size();
    while (i < text.size() && blank(text[i])) ++i;
    if (i < text.size() && text[i] == pattern.after) return at;
  }
  return text.npos;
}

}  // namespace

LintFinding at_declaration(const std::string& method, const std::vector<LintSource>& sources) {
  LintFinding finding;
  for (const LintSource& source : sources) {
    const std::size_t at = declaration_in(source.text, method, declaration_pattern(source.path));
    if (at == source.text.npos) continue;
    const std::string_view before = source.text.substr(0, at);
    finding.file = source.path;
    finding.line = 1 + static_cast<int>(std::ranges::count(before, '\n'));
    finding.column = static_cast<int>(at - (before.rfind('\n') + 1)) + 1;
    break;
  }
  return finding;
}

std::vector<LintFinding> find_description_problems(const Value& description, const std::string& folder,
                                                   const std::vector<std::string>& others,
                                                   const std::vector<LintSource>& sources) {
  DescriptionChecker judge(description, sources);
  judge.service(folder);
  judge.dependencies(others);
  judge.rejected();
  judge.methods();
  return judge.take_findings();
}

}  // namespace p2p

#include "cli/connection/contexts.hpp"

#include <algorithm>
#include <cerrno>

#include <fmt/format.h>
#include <unistd.h>

#include "base/text/toml.hpp"
#include "cli/command_line/suggestions.hpp"
#include "cli/connection/secret_file.hpp"
#include "net/addresses/host_port.hpp"

namespace p2p {
namespace {

constexpr const char* file_name = "contexts.toml";

std::unexpected<Error> error_at(const std::string& path, TomlPosition at, std::string_view what,
                                std::string_view hint = {}) {
  Error error(Errc::invalid_params, fmt::format("{}:{}:{}: {}", path, at.line, at.column, what));
  if (!hint.empty()) error.with("hint", hint);
  return fail(std::move(error));
}

Result<void> read_member(const std::string& path, const TomlNode& node, SavedContext& context) {
  const bool text = !node.is_table && node.value.is_string();
  std::string* field = node.key == "coord"        ? &context.coord
                       : node.key == "token_file" ? &context.token_file
                       : node.key == "ca"         ? &context.ca
                       : node.key == "as"         ? &context.account
                                                  : nullptr;
  if (node.key == "protected") {
    if (node.value.kind() != Value::Kind::boolean)
      return error_at(path, node.value_position, "protected: must be true or false");
    context.is_protected = node.value.as_bool();
    return {};
  }
  if (field == nullptr && node.key != "token")
    return error_at(
        path, node.key_position, "unknown key '" + node.key + '\'',
        did_you_mean(close_words(node.key, {"coord", "token", "token_file", "ca", "as", "protected"})));
  if (!text) return error_at(path, node.value_position, node.key + ": must be a string");
  if (field != nullptr)
    *field = node.value.as_string();
  else
    context.token = Secret(node.value.as_string());
  return {};
}

Result<SavedContext> read_context(const std::string& path, const TomlNode& table) {
  SavedContext context;
  context.name = table.key;
  if (!table.is_table || !is_context_name(table.key))
    return error_at(path, table.key_position, "'" + table.key + "' is not a context: write [contexts.NAME]");
  for (const TomlNode& member : table.members)
    if (auto read = read_member(path, member, context); !read) return fail(read.error());
  if (context.coord.empty())
    return error_at(path, table.key_position,
                    "context '" + table.key + "' has no coord key; add coord = \"HOST:PORT\"");
  return context;
}

Result<Contexts> read_text(const std::string& path, std::string_view text) {
  const Result<TomlNode> root = read_toml(text);
  if (!root) return fail(Errc::invalid_params, path + ':' + root.error().message());
  Contexts contexts;
  for (const TomlNode& node : root->members) {
    if (node.key == "current" && node.value.is_string()) {
      contexts.current = node.value.as_string();
    } else if (node.key == "contexts" && node.is_table) {
      for (const TomlNode& table : node.members) {
        Result<SavedContext> context = read_context(path, table);
        if (!context) return fail(context.error());
        contexts.all.push_back(*std::move(context));
      }
    } else {
      return error_at(
          path, node.key_position, "unknown key '" + node.key + '\'',
          "the top level of this file allows only the key 'current' and [contexts.NAME] sections");
    }
  }
  return contexts;
}

void add_line(std::string& text, std::string_view key, std::string_view value) {
  if (!value.empty()) text += fmt::format("{} = {}\n", key, toml_text(Value(value)));
}

}  // namespace

bool is_context_name(std::string_view name) {
  const auto fits = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '.';
  };
  return !name.empty() && name.size() <= 64 && name.front() != '.' && std::ranges::all_of(name, fits);
}

Result<const SavedContext*> Contexts::find(std::string_view name) const {
  std::vector<std::string> known;
  for (const SavedContext& context : all) {
    if (context.name == name) return &context;
    known.push_back(context.name);
  }
  return fail(Errc::invalid_params, fmt::format("no context '{}'", name),
              Value{{"hint", suggest(name, std::move(known), "p2p_admin context ls")}});
}

void Contexts::remove(const std::string& name) {
  std::erase_if(all, [&](const SavedContext& each) { return each.name == name; });
  if (current == name) current.clear();
}

const SavedContext* find_by_address(const Contexts& contexts, std::string_view coord,
                                    std::string_view current) {
  const SavedContext* found = nullptr;
  for (const SavedContext& context : contexts.all)
    if (context.coord == coord && (found == nullptr || context.name == current)) found = &context;
  return found;
}

std::string context_name_for(const Contexts& contexts, const std::string& coord) {
  if (const SavedContext* same = find_by_address(contexts, coord, contexts.current)) return same->name;
  const auto is_free = [&](const std::string& name) {
    return std::ranges::find(contexts.all, name, &SavedContext::name) == contexts.all.end();
  };
  if (is_free("default")) return "default";
  const Result<HostPort> place = split_host_port(coord, 0);
  std::string host = place ? place->host : "cluster";
  std::ranges::replace(host, ':', '-');  // IPv6
  if (!is_context_name(host)) host = "cluster";
  if (is_free(host)) return host;
  for (int number = 2;; ++number)
    if (const std::string name = fmt::format("{}-{}", host.substr(0, 50), number); is_free(name)) return name;
}

Result<Contexts> read_contexts(const std::string& config_dir) {
  const std::string path = config_dir + '/' + file_name;
  if (config_dir.empty() || (::access(path.c_str(), F_OK) != 0 && errno == ENOENT)) return Contexts{};
  const Result<Secret> text = read_secret_file(path);
  if (!text) return fail(text.error());
  return read_text(path, text->reveal());
}

Result<void> write_contexts(const std::string& config_dir, const Contexts& contexts) {
  if (config_dir.empty())
    return fail(Errc::invalid_params, "contexts cannot be saved: neither HOME nor XDG_CONFIG_HOME is set",
                Value{{"hint", "set HOME or XDG_CONFIG_HOME"}});
  std::string text = "# Written by 'p2p_admin context'. Contains tokens: keep its mode at 0600.\n";
  add_line(text, "current", contexts.current);
  for (const SavedContext& context : contexts.all) {
    text += fmt::format("\n[contexts.{}]\n", toml_text(Value(context.name)));
    add_line(text, "coord", context.coord);
    add_line(text, "token", context.token.reveal());
    add_line(text, "token_file", context.token_file);
    add_line(text, "ca", context.ca);
    add_line(text, "as", context.account);
    if (context.is_protected) text += "protected = true\n";
  }
  return write_secret_file(config_dir + '/' + file_name, text);
}

}  // namespace p2p

#include "channel/login_user.hpp"

#include <algorithm>
#include <cerrno>
#include <ranges>

#include <grp.h>
#include <pwd.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/files/read_text.hpp"
#include "base/text/text_encoding.hpp"
#include "base/text/trimmed.hpp"
#include "channel/user_manager.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_account_name = 256, max_assignments_size = std::size_t{64} << 10;

bool is_variable_name(std::string_view name) {
  const auto is_allowed = [](char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_'; };
  return !name.empty() && std::ranges::all_of(name, is_allowed);
}

/// Without its quotes, and without a comment after it.
std::string_view assigned_value(std::string_view text) {
  if (text.starts_with('"') || text.starts_with('\''))
    for (std::size_t end = 0; (end = text.find(text[0], end + 1)) != text.npos;)
      if (const auto rest = trimmed(text.substr(end + 1)); rest.empty() || rest.starts_with('#'))
        return text.substr(1, end - 1);
  text = text.substr(0, std::min(text.find(" #"), text.find("\t#")));
  return text.substr(0, text.find_last_not_of(" \t") + 1);
}

/// A backslash at the end of a line continues it, except in a comment.
std::vector<std::string> assignment_lines(std::string_view text) {
  std::vector<std::string> lines(1);
  for (const auto part : text | std::views::split('\n')) {
    std::string_view line(part);
    line = line.substr(0, line.find_last_not_of(" \t\r") + 1);
    const bool continues = line.ends_with('\\') && !line.contains('#');
    lines.back() += line.substr(0, line.size() - (continues ? 1 : 0));
    if (!continues) lines.emplace_back();
  }
  return lines;
}

LoginUser login_user_of(const passwd& entry) {
  LoginUser user{entry.pw_name, entry.pw_dir, *entry.pw_shell == '\0' ? "/bin/sh" : entry.pw_shell,
                 entry.pw_uid,  entry.pw_gid, {}};
  user.environment = {"HOME=" + user.home,
                      "USER=" + user.name,
                      "LOGNAME=" + user.name,
                      "SHELL=" + user.shell,
                      "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
                      "LANG=C.UTF-8"};
  for (const char* file : {"/etc/environment", "/etc/locale.conf", "/etc/default/locale"})
    apply_assignments(read_text(file, max_assignments_size), user.environment);
  return user;
}

/// A container may run the node under a number that has no account.
LoginUser current_user() {
  if (const passwd* entry = ::getpwuid(::geteuid()))
    return login_user_of(*entry);  // NOLINT(concurrency-mt-unsafe)
  std::string name = std::to_string(::geteuid()), home = "/", none;
  return login_user_of(
      {name.data(), none.data(), ::geteuid(), ::getegid(), none.data(), home.data(), none.data()});
}

}  // namespace

bool is_account_name(std::string_view name) {
  const auto is_allowed = [](char c) {
    return static_cast<unsigned char>(c) > ' ' && c != ':' && c != '/' && c != 0x7F;
  };
  return !name.empty() && name.size() <= max_account_name && name.front() != '-' &&
         std::ranges::all_of(name, is_allowed);
}

void apply_assignments(std::string_view text, std::vector<std::string>& environment) {
  for (const std::string& whole : assignment_lines(without_byte_order_mark(text))) {
    std::string_view line = trimmed(whole);
    if (line.starts_with("export ")) line = trimmed(line.substr(line.find(' ')));
    const std::size_t sign = line.find('=');
    if (sign == line.npos || !is_variable_name(line.substr(0, sign))) continue;
    const std::string prefix(line.substr(0, sign + 1));
    std::erase_if(environment, [&](const std::string& each) { return each.starts_with(prefix); });
    environment.push_back(prefix + std::string(assigned_value(line.substr(sign + 1))));
  }
}

Result<LoginUser> become_user(const std::string& name, bool is_login) {
  if (name.empty()) return current_user();
  const passwd* const entry = ::getpwnam(name.c_str());  // NOLINT(concurrency-mt-unsafe): there is one thread
  if (entry == nullptr)
    return fail(Errc::invalid_params, "--as " + name + ": the machine has no such account");
  LoginUser user = login_user_of(*entry);
  if (::initgroups(name.c_str(), user.gid) != 0)
    return system_failure("--as " + name, "switching to the account");
  if (is_login) {
    hold_user_manager(user.name, user.uid);
    apply_assignments(user_manager_assignments(user.uid), user.environment);
    user.limits = reserve_limits(user.name, user.uid, user.gid);
  }
  if (::setresgid(user.gid, user.gid, user.gid) != 0 || ::setresuid(user.uid, user.uid, user.uid) != 0)
    return system_failure("--as " + name, "switching to the account");
  return user;
}

}  // namespace p2p

#include "net/addresses/local_login.hpp"

#include <algorithm>
#include <charconv>
#include <fstream>
#include <vector>

#include <pwd.h>
#include <unistd.h>

namespace p2p {
namespace {

constexpr uid_t no_login = static_cast<uid_t>(-1);
constexpr std::size_t longest_name = 64;

std::string name_of(uid_t uid) {
  std::vector<char> text(std::size_t{16} << 10);
  passwd entry{};
  passwd* found = nullptr;
  if (::getpwuid_r(uid, &entry, text.data(), text.size(), &found) == 0 && found != nullptr)
    return entry.pw_name;
  return "uid " + std::to_string(uid);
}

uid_t login_uid(pid_t pid) {
  std::ifstream file(pid == 0 ? "/proc/self/loginuid" : "/proc/" + std::to_string(pid) + "/loginuid");
  std::string text;
  std::getline(file, text);
  uid_t uid = no_login;
  std::from_chars(text.data(), text.data() + text.size(), uid);
  return uid;
}

bool is_name(std::string_view text) {
  return !text.empty() && text.size() <= longest_name &&
         std::ranges::all_of(text, [](char c) { return c > ' ' && c != '\x7f'; });
}

}  // namespace

std::string login_of_process(pid_t pid) {
  const uid_t uid = login_uid(pid);
  return uid == no_login ? std::string() : name_of(uid);
}

std::string local_login(const LocalProcessUser& process) {
  const std::string user = name_of(process.uid);
  std::string login = process.pid == 0 ? std::string() : login_of_process(process.pid);
  if (login.empty() && process.uid == 0 && is_name(process.claimed_login)) login = process.claimed_login;
  return login.empty() || login == user ? user : login + " via sudo";
}

}  // namespace p2p

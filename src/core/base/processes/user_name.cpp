#include "base/processes/user_name.hpp"

#include <array>

#include <pwd.h>
#include <unistd.h>

namespace p2p {

std::string name_of_uid(uid_t uid) {
  std::array<char, 16384> texts{};
  passwd entry{}, *found = nullptr;
  const bool has_name =
      ::getpwuid_r(uid, &entry, texts.data(), texts.size(), &found) == 0 && found != nullptr;
  return has_name ? entry.pw_name : std::to_string(uid);
}

std::string home_of_user() {
  std::array<char, 16384> texts{};
  passwd entry{}, *found = nullptr;
  const bool has_home = ::getpwuid_r(::geteuid(), &entry, texts.data(), texts.size(), &found) == 0 &&
                        found != nullptr && entry.pw_dir != nullptr;
  return has_home ? entry.pw_dir : std::string();
}

std::string user_in_words(uid_t uid) {
  std::string name = name_of_uid(uid);
  return name == std::to_string(uid) ? "uid " + name : name;
}

}  // namespace p2p

#include "hosting/folder/service_page.hpp"

#include <cerrno>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "hosting/folder/open_beneath.hpp"
#include "model/page_path.hpp"

namespace p2p {

Result<std::string> read_page_file(const std::string& services_folder, const std::string& folder,
                                   std::string_view path) {
  const auto missing = [&] {
    return fail(Errc::not_found,
                "the page of " + folder + " has no file " + std::string(path.substr(0, 128)));
  };
  if (!is_page_path(path)) return missing();
  std::string inside = "ui/" + std::string(path);
  if (inside.ends_with('/')) inside += "index.html";
  const UniqueFd service = open_following(open_folder(services_folder), folder, O_RDONLY | O_DIRECTORY);
  if (!service) return missing();
  const UniqueFd file =
      open_beneath(service, inside, O_RDONLY | O_NONBLOCK);  // a pipe must not block the thread
  struct stat facts{};
  if (!file || ::fstat(file.get(), &facts) != 0 || !S_ISREG(facts.st_mode)) return missing();
  std::string text;
  char part[16 * 1024];
  for (;;) {
    const ssize_t got = ::read(file.get(), part, sizeof part);
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return missing();
    if (got == 0) return text;
    text.append(part, static_cast<std::size_t>(got));
    if (text.size() > max_page_file)
      return fail(Errc::too_large,
                  folder + '/' + inside + " is larger than 4 MiB, the limit for a file of a service page");
  }
}

}  // namespace p2p

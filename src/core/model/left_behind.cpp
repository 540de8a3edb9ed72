#include "model/left_behind.hpp"

#include "model/documents/fields.hpp"

namespace p2p {
namespace {

constexpr std::array left_behind_fields{
    field<&LeftBehind::kind>("kind", "Such as `API key`, `user`, `rule`, `schedule` or `deployment`"),
    field<&LeftBehind::name>("name"), field<&LeftBehind::removal>("removal", "The command that ends it")};

}  // namespace

constinit const DocumentType LeftBehind::document =
    document_type<LeftBehind>(left_behind_fields, {.response_name = "LeftBehind"});

bool is_actor(std::string_view actor, std::string_view user) noexcept {
  return actor.starts_with(user) &&
         (actor.size() == user.size() || actor.substr(user.size()).starts_with(" via "));
}

}  // namespace p2p

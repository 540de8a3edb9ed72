#include "feature/feature.hpp"
#include "fleet/coordinator_table.hpp"
#include "model/documents/fields.hpp"
#include "service_layer/change_route.hpp"

namespace p2p {

struct Note {
  std::string name{}, text{}, password{};
  bool is_dry_run = false;
  UnknownMembers unknown{};
  std::string audit_object() const { return name; }
  static const DocumentType document;
};
constexpr std::array note_fields{
    field<&Note::name>("name").required().only_in_requests().matching(&is_service_name, "a short name"),
    field<&Note::text>("text").length(0, 1000),
    field<&Note::password>("password", "Never returned").length(0, 100).secret(),
    field<&Note::is_dry_run>("dry_run").only_in_requests()};
constinit const DocumentType Note::document = document_type<Note>(note_fields);

struct NoteTable {
  std::uint64_t version = 0;
  RowMap<Note> notes{};
  UnknownMembers unknown{};
  static std::vector<TableRows> rows() { return {{.member = "notes", .noun = "note"}}; }
  static const DocumentType document;
};
constexpr std::array note_table_fields{field<&NoteTable::version>("version").required(),
                                       field<&NoteTable::notes>("notes").required()};
constinit const DocumentType NoteTable::document = document_type<NoteTable>(note_table_fields);

constexpr ClusterFile notes_file{.name = "notes", .holds_secrets = true, .is_handed_over = true};
constexpr TableSpec notes_spec{.format = {"notes", "notes\n", 100'000}, .path = "/peer/notes"};

Result<void> set_note(NoteTable& table, const RouteChange<Note, NoteTable>& change) {
  remove_skipped(table, "note " + change.body().name);
  Note& note = table.notes[change.body().name];
  note.text = change.body().text;
  note.password = change.body().password;
  return {};
}

Result<void> remove_note(NoteTable& table, const RouteChange<NoBody, NoteTable>& change) {
  if (table.notes.erase(change.name()) > 0 || remove_skipped(table, "note " + change.name())) return {};
  return fail(Errc::not_found, "there is no such note");
}

Result<void> clear_password(NoteTable& table, const RouteChange<NoBody, NoteTable>& change) {
  if (!table.notes.contains(change.name())) return fail(Errc::not_found, "there is no such note");
  table.notes[change.name()].password.clear();
  return {};
}

class Notes final : public Feature {
 public:
  explicit Notes(NodeContext& node)
      : table_(node.peers, node.leadership, node.log, node.state, notes_spec, notes_file) {
    node.add_routes({route<Note>("POST", "/notes", "note.set", &set_note),
                     route<NoBody>("DELETE", "/notes/{name}", "note.remove", &remove_note),
                     route<NoBody>("DELETE", "/notes/{name}/password", "note.clear", &clear_password)});
  }
  void tick() override { table_.tick(); }
  std::vector<FeatureProblem> problems() const override { return table_.problems("notes"); }

 private:
  /// Each route edits the table, and responds with all notes.
  template <class In>
  Route route(const char* verb, const char* pattern, const char* action, auto edit) {
    const auto handle = [this, edit](const RouteChange<In, NoteTable>& change) {
      const auto apply = [&](NoteTable& table) { return edit(table, change); };
      if (change.call().is_dry_run) return change.done(preview(apply));
      table_.propose(apply, [this, change](const Result<Confirmations>& made) {
        change.done(made ? Result<NoteTable>(table_.snapshot()) : fail(made.error()));
      });
    };
    Route declared{.verb = verb, .pattern = pattern, .policy = policies::manage_nodes, .needs_writer = true};
    declared.doc = {.id = action, .tag = "Administration"};
    return change_route<In, NoteTable>(std::move(declared), action, handle);
  }

  Result<NoteTable> preview(const CoordinatorTable<NoteTable>::Edit& edit) {
    if (const auto current = table_.read(); !current) return fail(current.error());
    NoteTable copy = table_.snapshot();
    if (const Result<void> edited = edit(copy); !edited) return fail(edited.error());
    return copy;
  }

  CoordinatorTable<NoteTable> table_;
};

Installed install_notes(NodeContext& node) { return std::make_unique<Notes>(node); }

}  // namespace p2p

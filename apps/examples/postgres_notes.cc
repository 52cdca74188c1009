// Keeps notes in PostgreSQL: postgres_notes OPTIONS [NOTE...]. Adds the notes, and prints all.
#include <iostream>

#include <coracle/net/postgres.h>
#include <coracle/runtime/flags.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/standard_output.h>

using namespace coracle;

Task<> keep_notes(std::string options, std::vector<std::string> notes) {
  net::PostgresConnection database(options);
  co_await database.query("create table if not exists notes (id serial primary key, note text)");
  co_await database.transaction([&]() -> Task<> {  // all of them, or none
    for (const std::string& note : notes) {
      co_await database.query("insert into notes (note) values ($1)", note);
    }
  });
  const net::PostgresResult all = co_await database.query("select id, note from notes order by id");
  for (int row = 0; row < all.rows(); ++row) {
    std::cout << *all.at(row, "id") << " " << *all.at(row, "note") << "\n";
  }
}

int main(int argc, char** argv) try {
  Flags flags("Adds notes to a PostgreSQL database, and prints all of them.");
  std::string options;
  std::vector<std::string> notes;
  flags.add("options", options, "Where the database is: \"host=db dbname=notes\"").required();
  flags.add("notes", notes, "Notes to add");
  if (const auto exit_code = flags.parse(argc, argv)) return *exit_code;
  run_to_end(keep_notes(options, notes));
  return finish_output(0);
} catch (const Error& error) {
  std::cerr << "postgres_notes: " << error.what() << '\n';
  return 1;
}

// SPDX-License-Identifier: Apache-2.0
//
// Hibernate and Flyway on dbaspot. See ../README.md for how to run it.
import jakarta.persistence.*;
import java.util.*;
import org.flywaydb.core.Flyway;
import org.hibernate.cfg.Configuration;

public class Library {
    @Entity(name = "Author")
    public static class Author {
        @Id @GeneratedValue(strategy = GenerationType.IDENTITY) Long id;
        @Version int version;
        String name;
        @OneToMany(mappedBy = "author", cascade = CascadeType.ALL) List<Book> books = new ArrayList<>();
    }

    @Entity(name = "Book")
    public static class Book {
        @Id @GeneratedValue UUID id;
        @ManyToOne Author author;
        String title;
        @Lob byte[] cover; // a large object; Hibernate adds the column
    }

    public static void main(String[] args) {
        var env = System.getenv();
        var url = "jdbc:postgresql://%s:%s/%s".formatted(env.get("PGHOST"), env.get("PGPORT"), env.get("PGDATABASE"));
        var password = env.getOrDefault("PGPASSWORD", "");
        var flyway = Flyway.configure().dataSource(url, env.get("PGUSER"), password).load();
        flyway.migrate();
        flyway.validate();

        var configuration = new Configuration().addAnnotatedClass(Author.class).addAnnotatedClass(Book.class)
            .setProperty("jakarta.persistence.jdbc.url", url)
            .setProperty("jakarta.persistence.jdbc.user", env.get("PGUSER"))
            .setProperty("jakarta.persistence.jdbc.password", password)
            .setProperty("hibernate.hbm2ddl.auto", "update");
        Thread.currentThread().setContextClassLoader(Library.class.getClassLoader()); // run from source
        try (var db = configuration.buildSessionFactory()) {
            db.getSchemaManager().validateMappedObjects();
            var book = new Book();
            book.title = " Emma ";
            book.cover = new byte[100_000];
            new Random(1).nextBytes(book.cover);
            book.author = new Author();
            book.author.books.add(book);
            db.inTransaction(session -> session.persist(book.author));
            db.inTransaction(session ->
                session.find(Author.class, book.author.id, LockModeType.PESSIMISTIC_WRITE).name = "Austen");
            db.inSession(session -> {
                session.beginTransaction();
                session.createMutationQuery("delete from Book").executeUpdate();
                session.getTransaction().rollback();
            });
            var found = db.fromTransaction(session -> session
                .createQuery("from Book b join fetch b.author where b.title = 'Emma'", Book.class).getSingleResult());
            if (found.author.version != 1 || !Arrays.equals(found.cover, book.cover))
                throw new AssertionError("the book came back changed");
        }
        System.out.println("1 passed, 0 failed");
    }
}

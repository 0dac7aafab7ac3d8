/** The smallest configset with which Solr indexes documents. */
export const CONFIGSET: Readonly<Record<string, string>> = {
  'solrconfig.xml': `<config>
  <luceneMatchVersion>9.12</luceneMatchVersion>
  <schemaFactory class="ClassicIndexSchemaFactory"/>
  <updateHandler class="solr.DirectUpdateHandler2"><updateLog/></updateHandler>
  <requestHandler name="/select" class="solr.SearchHandler"/>
</config>`,
  'schema.xml': `<schema name="writes" version="1.7">
  <fieldType name="string" class="solr.StrField"/>
  <fieldType name="long" class="solr.LongPointField"/>
  <field name="id" type="string"/>
  <field name="_version_" type="long"/>
  <uniqueKey>id</uniqueKey>
</schema>`,
}

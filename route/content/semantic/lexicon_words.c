/* The words that terms.h knows. The format is in lexicon.h. */
#include "route/content/semantic/lexicon.h"

const char *const lexicon_words[LANGUAGES][TERM_KINDS] = {
	[LANGUAGE_ENGLISH][TERM_QUOTE] =
		"translate translation proofread grammar grammatical grammatically spell spelling rewrite rephrase "
		"paraphrase punctuate punctuation capitalize uppercase lowercase repeat verbatim rhyme rhymes "
		"anagram palindrome plural typo typos sentence letters syllables synonym synonyms pronounce say mean "
		"define word words",
	[LANGUAGE_ENGLISH][TERM_NUMBER] =
		"zero one two three four five six seven eight nine ten eleven twelve thirteen fourteen fifteen "
		"sixteen seventeen eighteen nineteen twenty thirty forty fifty sixty seventy eighty ninety hundred "
		"thousand million billion trillion half quarter dozen once twice double triple first second third "
		"fourth fifth sixth seventh eighth ninth tenth",
	[LANGUAGE_ENGLISH][TERM_UNIT] =
		"mm cm km mg kg ml oz lb=lbs meter=meters=metre=metres kilometer=kilometers=kilometre=kilometres "
		"centimeter=centimeters millimeter=millimeters mile=miles yard=yards foot=feet inch=inches "
		"gram=grams milligram=milligrams kilogram=kilograms=kilo=kilos pound=pounds ounce=ounces "
		"liter=liters=litre=litres gallon=gallons teaspoon=teaspoons tablespoon=tablespoons celsius "
		"fahrenheit kelvin bit=bits byte=bytes milliseconds seconds minute=minutes hour=hours day=days "
		"week=weeks month=months year=years hourly daily weekly monthly yearly=annual dollar=dollars "
		"euro=euros cent=cents percent",
	[LANGUAGE_ENGLISH][TERM_NEGATION] =
		"not=don_t=doesn_t=isn_t=aren_t=dont=doesnt=isnt=arent cannot=can_t=cant=can_not "
		"didn_t=did_not=didnt won_t=will_not=wont t no non never none nobody nothing nowhere neither nor "
		"without except unless hardly barely",
	[LANGUAGE_ENGLISH][TERM_QUESTION] =
		"what=which=what_s=whats who=who_s whom whose when where=where_s why how how_many how_much how_long "
		"how_often how_to=how_do_i=how_can_i=how_could_i=how_should_i=how_would_i="
		"how_do_we=how_can_we=how_does_one=how_can_one=how_i_can="
		"how_do_you=how_can_you=how_would_you=how_should_one=how_can_someone=how_can_a_person="
		"how_should_we=how_does_a_person=what_can_i_do_to=what_should_i_do_to=what_are_the_ways_to="
		"what_is_the_best_way_to=what_s_the_best_way_to=what_are_the_best_ways_to=what_are_some_ways_to "
		"how_do_you_feel how_do_you_think how_do_you_like how_do_you_work how_do_you_see how_do_you_know "
		"what_does_it_mean what_do_you_mean_by "
		"what_do=what_does where_to=where_can_i=where_do_i=where_can_you=where_can_we=where_can_one",
	[LANGUAGE_ENGLISH][TERM_CONTRAST] =
		"i=me=i_m my=mine we=us our you=you_re=you_ve=you_have your=yours he=him his she her they=them their "
		"was=were=did had will would can=could should must may might and or but if all=every each only few "
		"many most least more less fewer a_few a_little off up down out over under above below inside "
		"outside before after since until left right top bottom north south east west yes true false good "
		"bad better worse best worst high low higher lower highest lowest large=big small larger=bigger "
		"smaller largest=biggest smallest long short longest shortest hot cold old new young early late next "
		"last previous maximum=max minimum=min open close start=begin stop enable=activate "
		"disable=deactivate add remove=delete increase decrease=reduce buy=purchase sell win lose gain allow "
		"deny accept reject send receive push pull read write lend borrow love hate positive negative public "
		"private odd even plus minus pros cons cheap expensive man men woman women male female boy boys girl "
		"girls husband wife father mother son daughter brother sister boyfriend girlfriend today tomorrow "
		"yesterday morning afternoon evening night monday tuesday wednesday thursday friday saturday sunday "
		"january february march april june july august september october november december spring summer "
		"autumn winter",
	[LANGUAGE_ENGLISH][TERM_DIRECTION] = "to=into from than by against for with in=at=on",
	[LANGUAGE_ENGLISH][TERM_WORD] =
		"hello=hi=hey thanks=thank_you have=has someone=somebody=anyone=anybody get=obtain fix=repair "
		"quickly=fast photo=picture photos=pictures way=ways book=books website=site websites=sites "
		"difference=differences improve=enhance choose=pick=select child=kid children=kids car=automobile "
		"movie=film movies=films job=jobs tip=tips app=apps idea=ideas favorite=favourite color=colour "
		"center=centre math=maths=mathematics about=regarding make_money=earn_money the_time the_date "
		"the_weather",
	[LANGUAGE_ENGLISH][TERM_FILLER] =
		"a an the is are am do does of that please kindly really actually exactly some any is_there "
		"are_there ever can_you_tell_me could_you_tell_me",

	[LANGUAGE_GERMAN][TERM_QUOTE] =
		"übersetze übersetzen übersetzung korrigiere korrigieren grammatik rechtschreibung buchstabiere "
		"buchstaben umformulieren formuliere wiederhole reimt satz sagt bedeutet wort",
	[LANGUAGE_GERMAN][TERM_NUMBER] =
		"null eins zwei drei vier fünf sechs sieben acht neun zehn elf zwölf zwanzig dreißig vierzig fünfzig "
		"hundert tausend million=millionen milliarde=milliarden halb=halbe einmal zweimal "
		"erste=ersten=erster zweite=zweiten=zweiter dritte=dritten=dritter",
	[LANGUAGE_GERMAN][TERM_UNIT] =
		"meter=metern kilometer=kilometern meile=meilen zoll gramm kilogramm pfund liter sekunde=sekunden "
		"minute=minuten stunde=stunden tag=tage=tagen woche=wochen monat=monate=monaten jahr=jahre=jahren "
		"prozent",
	[LANGUAGE_GERMAN][TERM_NEGATION] =
		"nicht kein=keine=keinen=keinem=keiner=keines nein nie=niemals nichts niemand nirgends weder ohne "
		"außer kaum",
	[LANGUAGE_GERMAN][TERM_QUESTION] =
		"was welche=welcher=welches=welchen=welchem wer wen wem wessen wann wo woher wohin womit wofür "
		"warum=wieso=weshalb wie wie_viel=wieviel=wie_viele wie_lange wie_oft wie_kann_ich=wie_kann_man "
		"wo_kann_ich=wo_kann_man",
	[LANGUAGE_GERMAN][TERM_CONTRAST] =
		"ich mich mir mein=meine=meinen=meinem=meiner du dich dir dein=deine=deinen er ihn ihm sie wir uns "
		"sein=seine=seinen ihr=ihre=ihren war=waren wurde=wurden wird=werden kann=können muss=müssen "
		"darf=dürfen soll=sollte und oder aber wenn alle nur mehr weniger ein an aus auf ab über unter vor "
		"seit links rechts oben unten ja richtig falsch gut schlecht beste=besten schlechteste größte "
		"kleinste höchste niedrigste heiß kalt alt neu früh spät nächste=nächsten letzte=letzten "
		"öffnen=öffne schließen=schließe starten=starte stoppen=stoppe kaufen verkaufen erhöhen=erhöhe "
		"senken=senke erlaubt verboten heute morgen gestern der=einer die=eine das",
	[LANGUAGE_GERMAN][TERM_DIRECTION] = "von=vom nach zu=zum=zur bis als durch gegen für mit in=im den dem",
	[LANGUAGE_GERMAN][TERM_WORD] =
		"ändern=wechseln löschen=entfernen beginnt=startet bekomme=erhalte brauche=benötige "
		"erkläre=erklär=erläutere",
	[LANGUAGE_GERMAN][TERM_FILLER] = "des einen einem ist sind bitte denn eigentlich genau doch",

	[LANGUAGE_FRENCH][TERM_QUOTE] =
		"traduis traduisez traduire traduction corrige corrigez grammaire orthographe épelle lettres "
		"reformule reformulez répète rime dit dire signifie",
	[LANGUAGE_FRENCH][TERM_NUMBER] =
		"zéro deux trois quatre cinq six sept huit neuf dix onze douze quinze vingt trente quarante "
		"cinquante soixante cent mille million=millions milliard=milliards demi premier=première deuxième "
		"troisième",
	[LANGUAGE_FRENCH][TERM_UNIT] =
		"mètre=mètres kilomètre=kilomètres pouce=pouces gramme=grammes livres litre=litres seconde=secondes "
		"minute=minutes heure=heures jour=jours semaine=semaines mois an=ans=année=années",
	[LANGUAGE_FRENCH][TERM_NEGATION] = "ne=n pas non jamais rien personne aucun=aucune ni sans sauf guère",
	[LANGUAGE_FRENCH][TERM_QUESTION] =
		"qu_est_ce_que=qu_est_ce_qu=c_est_quoi que=qu quoi quel=quelle=quels=quelles qui quand "
		"où=où_puis_je=où_peut_on pourquoi combien "
		"comment=comment_puis_je=comment_peut_on=comment_faire_pour",
	[LANGUAGE_FRENCH][TERM_CONTRAST] =
		"je=j me=moi mon=ma=mes tu ton=ta=tes il elle nous notre=nos vous votre=vos son=sa=ses était sera "
		"peut=peux=puis doit=dois et ou mais si tout=tous=toutes seulement plus moins sur sous avant après "
		"gauche droite haut bas oui vrai faux bon mauvais meilleur=meilleure pire grand=grande petit=petite "
		"chaud froid tôt tard prochain=prochaine dernier=dernière allume=allumer éteins=éteindre "
		"ouvre=ouvrir ferme=fermer démarrer arrêter acheter vendre augmenter=augmente diminuer=diminue "
		"ajouter supprimer=effacer autorisé interdit aujourd_hui demain hier "
		"le=un la=une les",
	[LANGUAGE_FRENCH][TERM_DIRECTION] = "de=d=du=des à=au=aux vers depuis par contre pour avec en dans",
	[LANGUAGE_FRENCH][TERM_WORD] = "changer=modifier commence=débute explique=expliquez",
	[LANGUAGE_FRENCH][TERM_FILLER] =
		"l est sont est_ce_que est_ce_qu s_il_vous_plaît s_il_te_plaît svp donc exactement "
		"vraiment",

	[LANGUAGE_SPANISH][TERM_QUOTE] =
		"traduce traduzca traducir traducción corrige corrija gramática ortografía deletrea letras reescribe "
		"reformula repite rima frase dice significa palabra",
	[LANGUAGE_SPANISH][TERM_NUMBER] =
		"cero uno dos tres cuatro cinco seis siete ocho nueve diez once doce quince veinte treinta cuarenta "
		"cincuenta cien mil millón=millones medio primer=primero=primera segundo=segunda "
		"tercer=tercero=tercera",
	[LANGUAGE_SPANISH][TERM_UNIT] =
		"metro=metros kilómetro=kilómetros milla=millas pulgada=pulgadas gramo=gramos libra=libras "
		"litro=litros segundos minuto=minutos hora=horas día=días semana=semanas mes=meses año=años "
		"dólar=dólares pesos",
	[LANGUAGE_SPANISH][TERM_NEGATION] =
		"no nunca=jamás nada nadie ningún=ninguno=ninguna ni sin tampoco excepto=salvo apenas",
	[LANGUAGE_SPANISH][TERM_QUESTION] =
		"qué=que cuál=cual=cuáles quién=quien=quiénes cuándo=cuando dónde=donde=dónde_puedo=dónde_se_puede "
		"adónde por_qué=por_que para_qué cuánto=cuanto=cuánta=cuántos=cuántas "
		"cómo=como=cómo_puedo=como_puedo=cómo_se_puede",
	[LANGUAGE_SPANISH][TERM_CONTRAST] =
		"yo me mi=mis tú te tu=tus él ella su=sus nuestro=nuestra era=fue será puedo puede debo debe y o "
		"pero si todo=todos=todas solo más menos sobre bajo antes después izquierda derecha arriba abajo sí "
		"verdadero falso bueno malo mejor peor mayor menor grande pequeño caliente frío temprano tarde "
		"próximo=próxima último=última enciende=encender apaga=apagar abre=abrir cierra=cerrar iniciar "
		"detener comprar vender sube=subir baja=bajar aumentar reducir añadir=agregar eliminar=borrar "
		"permitido prohibido hoy mañana ayer el=un la=una los=unos las=unas está=están",
	[LANGUAGE_SPANISH][TERM_DIRECTION] = "de=del a=al desde hacia hasta por contra para con en",
	[LANGUAGE_SPANISH][TERM_WORD] = "cambiar=modificar empieza=comienza explica=explícame",
	[LANGUAGE_SPANISH][TERM_FILLER] = "es son por_favor exactamente realmente",
};
